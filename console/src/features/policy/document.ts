// The policy document, as the server sends it and as the form edits it.
export interface Rule {
  name: string;
  levels?: string[];
  category?: string;
  except?: string[];
  pattern?: string;
  require?: string[];
  /** Absent: every level. Empty: no tag. */
  may_read?: string[];
  approval?: boolean;
  message?: string;
}

export interface Policy {
  policy: string;
  categories: string[];
  rules: Rule[];
}

export const readPolicy = (json = ""): Policy => ({
  policy: "company",
  categories: [],
  rules: [],
  ...JSON.parse(json || "{}"),
});

/** Omits blank lines and empty fields. */
export function writePolicy(policy: Policy): string {
  const categories = policy.categories.map((path) => path.trim()).filter(Boolean);
  return JSON.stringify(
    { ...policy, categories },
    (_, value) => (value === "" ? undefined : value),
    1,
  );
}

const isText = (value: unknown) => typeof value === "string";
const isList = (value: unknown) => Array.isArray(value) && value.every(isText);

function isField([key, value]: [string, unknown]): boolean {
  if (["levels", "except", "require", "may_read"].includes(key)) return isList(value);
  return key === "approval" || isText(value);
}

/** Checks a draft from the URL. */
export function isPolicy(value: unknown): boolean {
  const { categories, rules } = Object(value);
  return (
    isList(categories) &&
    Array.isArray(rules) &&
    rules.every((rule) => rule && Object.entries(rule).every(isField))
  );
}
