// The columns of the list of people, and why a search found nobody.
import type { SearchPeopleResponse } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";

const TAGS_LISTED = 5;

/** What tells two customers of the same name apart, in the order of the columns. */
const USUAL = [
  /gender|sex|性别/,
  /city|城市/,
  /level|^(member_|loyalty_)?tier|等级/,
  /store|门店/,
  /lifecycle|生命周期/,
  /(^|_)age$|年龄/,
];

type Listed = Pick<Tag, "name" | "kind" | "text" | "sensitivity"> & { newest?: unknown };

/** The usual attributes, then other categories. Sensitive tags stay in the profile. */
export function listedTags<T extends Listed>(tags: T[]): T[] {
  const shown = tags.filter(
    ({ newest, text, kind, sensitivity }) =>
      newest &&
      !text &&
      ["category", "int"].includes(kind) &&
      !["sensitive", "restricted"].includes(sensitivity),
  );
  const shortestFirst = shown.toSorted((a, b) => a.name.length - b.name.length);
  const usual = USUAL.flatMap((word) => shortestFirst.find(({ name }) => word.test(name)) ?? []);
  const categories = shown.filter(({ kind }) => kind === "category");
  return [...new Set([...usual, ...categories])].slice(0, TAGS_LISTED);
}

/** A mainland mobile number in groups, as it is read aloud; any other number as it is stored. */
export function phoneText(phone: string): string {
  return phone.replace(/^(?:\+86)?(1\d\d)(\d{4}|\*{4})(\d{4})$/, "$1 $2 $3");
}

export function noMatchHint(
  text: string,
  { nameTags, phoneTypes }: Pick<SearchPeopleResponse, "nameTags" | "phoneTypes">,
) {
  const plain = text.normalize("NFKC");
  if (!/^[\d\s()+-]+$/.test(plain)) return nameTags.length > 0 ? "name" : "noNames";
  if (phoneTypes.length === 0) return "noPhones";
  const digits = plain.replace(/\D/g, "").length;
  return digits === 4 || digits >= 10 ? "phone" : "digits";
}
