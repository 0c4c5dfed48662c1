// The columns of a member list or an export.
import type { IdentifierType } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";

const DEFAULT_TAGS = 4;

export interface Columns {
  identifiers: string[];
  tags: string[];
}

/** An address or the main identifier, the name, the audience's own tags, then basic ones. */
export function defaultColumns(types: IdentifierType[], tags: Tag[], own: string[]): Columns {
  const address = (rule: string) => types.find((type) => type.normalize === rule);
  const main = address("phone") ?? address("email") ?? types[0];
  const name = tags.find((tag) => tag.newest && tag.text === "name");
  const computed = tags.filter((tag) => tag.newest && tag.text !== "name");
  const basic = computed
    .filter((tag) => tag.level === "base" && tag.kind === "category")
    .toSorted((a, b) => Number((b.newest?.rows ?? 0n) - (a.newest?.rows ?? 0n)));
  const names = new Set([...own, ...[...basic, ...computed].map((tag) => tag.name)]);
  const chosen = new Set([...(name ? [name.name] : []), ...[...names].slice(0, DEFAULT_TAGS)]);
  return { identifiers: main ? [main.name] : [], tags: [...chosen] };
}

/** A stored choice without what has been deleted or hidden since; undefined if it is malformed. */
export function readColumns(
  stored: unknown,
  types: IdentifierType[],
  tags: Tag[],
): Columns | undefined {
  if (typeof stored !== "object" || stored === null) return undefined;
  const existing = (key: keyof Columns, all: { name: string }[]) => {
    const names: unknown = Reflect.get(stored, key);
    const known = new Set(all.map(({ name }) => name));
    return Array.isArray(names)
      ? [...new Set<string>(names)].filter((name) => known.has(name))
      : [];
  };
  return { identifiers: existing("identifiers", types), tags: existing("tags", tags) };
}

/** Header texts by tag name. Tags that share a display name keep their own names. */
export function headersOf(tags: Tag[], nameOf: (tag: Tag) => string): Record<string, string> {
  const names = tags.map(nameOf);
  const unique = tags.filter(
    (tag) => names.indexOf(nameOf(tag)) === names.lastIndexOf(nameOf(tag)),
  );
  return Object.fromEntries(unique.map((tag) => [tag.name, nameOf(tag)]));
}
