// Finds the message IDs in the server's Rust code, with their arguments and English texts.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** One place where the server builds a message. */
export interface Use {
  id: string;
  file: string;
  /** Absent where the text is built separately from the diagnostic. */
  english?: string;
  required: string[];
  optional: string[];
}

const STRING = /"(?:\\.|[^"\\])*"/sy;

/** The arguments of the call whose opening parenthesis precedes `start`, and where it ends. */
function argumentsAt(code: string, start: number): [string[], number] {
  const found: string[] = [];
  let [depth, from, at] = [0, start, start];
  for (; depth >= 0 && at < code.length; at++) {
    const letter = code[at] ?? "";
    STRING.lastIndex = at;
    if (STRING.test(code)) at = STRING.lastIndex - 1;
    else if ("([{".includes(letter)) depth++;
    else if (")]}".includes(letter)) depth--;
    if (depth < 0 || (depth === 0 && letter === ",")) {
      found.push(code.slice(from, at).trim());
      from = at + 1;
    }
  }
  return [found.filter(Boolean), at];
}

/** The arguments that the constructors of `Diagnostic` set themselves. */
const CONSTRUCTORS: Record<string, { id?: string; required: string[]; optional?: string[] }> = {
  new: { required: [] },
  about: { required: ["kind", "name"] },
  unknown: { id: "unknown_name", required: ["kind", "name"], optional: ["nearest"] },
  in_use: { id: "in_use", required: ["kind", "name", "readers"] },
  invalid_value: { id: "invalid_value", required: ["key", "value"] },
};

/** The files that choose an ID before they build its diagnostic, and the IDs that they choose from. */
const CHOSEN: Record<string, string[]> = {
  "crates/base/core/src/catalog/authorship.rs": [
    "deleted_meanwhile",
    "name_in_use",
    "maintained_in_repository",
    "changed_meanwhile",
  ],
  "coordinator/src/service/authz/budget.rs": [
    "daily_people_exceeded",
    "daily_partner_results_exceeded",
  ],
};

/** Optional arguments that are added after a `match` has built one of several messages. */
const ADDED_LATER: Record<string, string[]> = {
  event_waiting_lines: ["amount"],
  event_refund_without_order: ["amount"],
  event_refund_of_uncounted_order: ["amount"],
  event_repeated_refunds: ["amount"],
  event_mixed_refund_signs: ["amount"],
};

export function usesIn(file: string, source: string): Use[] {
  const code = source.split(/^#\[cfg\(test\)\]\nmod \w+ \{/m)[0]?.replace(/^ *\/\/.*$/gm, "") ?? "";
  const starts = [...code.matchAll(/(?:(?<!\$crate::)\bmessage!|\bDiagnostic::(\w+))\(/g)];
  return starts.flatMap(({ 0: call, 1: method, index }, position): Use[] => {
    const [[first = "", template = "", ...rest], end] = argumentsAt(code, index + call.length);
    const preset = method ? CONSTRUCTORS[method] : undefined;
    const id = preset?.id ?? /^"(\w+)"$/.exec(first)?.[1];
    if (method && !preset) return [];
    // The macro itself.
    if (first === "self.id") return [];
    const ids = id ? [id] : CHOSEN[file]?.filter((chosen) => code.includes(`"${chosen}"`));
    if (!ids) throw new Error(`${file}: the ID ${first} must be a string literal`);
    // Arguments are added in the same function, before the next message is built.
    const next = starts.slice(position + 1).find((other) => other.index >= end);
    const after = code.slice(end, next?.index).split(/^(?: {4})?\}$/m)[0] ?? "";
    const added = (pattern: RegExp) => [...after.matchAll(pattern)].map(([, name = ""]) => name);
    const named = preset?.required ?? rest.map((argument) => /^\w+/.exec(argument)?.[0] ?? "");
    const optional = [...(preset?.optional ?? []), ...added(/\.with_optional\(\s*"(\w+)"/g)];
    const english = template
      .slice(1, -1)
      .replace(/\\\n */g, "")
      .replaceAll('\\"', '"');
    return ids.map((id) => ({
      id,
      file,
      english: method ? undefined : english,
      required: [...named, ...added(/\.with(?:_message)?\(\s*"(\w+)"/g)],
      optional: [...optional, ...(ADDED_LATER[id] ?? [])],
    }));
  });
}

/** Every use in the code that a server runs. */
export function serverUses(): Use[] {
  const groups = readdirSync("../crates").filter((name) => !["cli", "testing"].includes(name));
  const crates = groups.flatMap((group) =>
    readdirSync(join("../crates", group)).map((name) => `crates/${group}/${name}`),
  );
  const roots = [...crates, "coordinator", "proto", "worker"];
  return roots.sort().flatMap((root) =>
    readdirSync(join("..", root, "src"), { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".rs") && !/tests(\/|\.rs$)/.test(name))
      .sort()
      .map((name) => join(root, "src", name))
      .filter((file) => file !== "crates/base/core/src/diagnostic.rs")
      .flatMap((file) => usesIn(file, readFileSync(join("..", file), "utf8"))),
  );
}
