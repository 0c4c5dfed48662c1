// Folders, search and filters of the tag catalogue.
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { matches } from "@/ui/pinyin";

export const STATES = ["published", "updating", "stale", "failing", "neverRun"] as const;
export type TagState = (typeof STATES)[number];

export function stateOf(tag: Tag): TagState {
  // A run that another one overtook is not a fault in the tag.
  if (tag.failing && !tag.failing.overtakenBy) return "failing";
  if (tag.stale) return tag.stale.refreshing ? "updating" : "stale";
  return tag.newest ? "published" : "neverRun";
}

export interface Folder {
  name: string;
  path: string;
  /** Includes the tags of subfolders. */
  count: number;
  children: Folder[];
}

/** Selects the tags without a folder. No folder has this path. */
export const UNFILED = "/";

export function folderParts(category: string): string[] {
  return category
    .split("/")
    .map((part) => part.trim())
    .filter(Boolean);
}

export function inFolder(tag: Tag, folder: string): boolean {
  const parts = folderParts(tag.category);
  if (folder === UNFILED) return parts.length === 0;
  return folderParts(folder).every((part, index) => parts[index] === part);
}

/** The folders of `tags`, each with the number of its tags that are in `counted`. */
export function folderTree(tags: Tag[], counted: Tag[], locale: string): Folder[] {
  const root: Folder = { name: "", path: "", count: 0, children: [] };
  const folders = new Map<string, Folder>();
  const included = new Set(counted);
  for (const tag of tags) {
    let parent = root;
    for (const name of folderParts(tag.category)) {
      const path = parent.path ? `${parent.path}/${name}` : name;
      const folder = folders.get(path) ?? { name, path, count: 0, children: [] };
      if (!folders.has(path)) parent.children.push(folder);
      folders.set(path, folder);
      if (included.has(tag)) folder.count += 1;
      parent = folder;
    }
  }
  const { compare } = new Intl.Collator(locale, { numeric: true });
  for (const { children } of [root, ...folders.values()])
    children.sort((a, b) => compare(a.name, b.name));
  return root.children;
}

/** An empty string does not filter. */
export interface Filters {
  search: string;
  level: string;
  owner: string;
  sensitivity: string;
  state: string;
}

/** `byValue` has the names of the tags with a value that contains the search text. */
export function filterTags(
  tags: Tag[],
  filters: Filters,
  byValue: { has(name: string): boolean },
): Tag[] {
  const passes = (wanted: string, actual: string) => !wanted || wanted === actual;
  const search = filters.search.trim();
  // Initials are not matched in descriptions: in long text, a few letters match by chance.
  const found = (tag: Tag) =>
    matches(search, tag.name, tag.category, ...Object.values(tag.display)) ||
    tag.description.toLowerCase().includes(search.toLowerCase()) ||
    byValue.has(tag.name);
  return tags.filter(
    (tag) =>
      passes(filters.level, tag.level) &&
      passes(filters.owner, tag.owner) &&
      passes(filters.sensitivity, tag.inheritedSensitivity || tag.sensitivity) &&
      passes(filters.state, stateOf(tag)) &&
      found(tag),
  );
}
