// Tags that exist for one test, and what the CLI reports about them.
import { expect, onTestFinished } from "vitest";
import { CatalogService } from "../../src/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "../../src/api/gen/tagma/catalog/v1/document_service_pb";
import { TagService } from "../../src/api/gen/tagma/tag/v1/tag_service_pb";
import { parseDocument, type TagDocument } from "../../src/features/tags/document";
import { api, cli, type Tab, unique } from ".";
import { countsIn } from "./people";

export async function storedTag(name: string) {
  const { documents } = await api(DocumentService).getDocuments({ kind: "tag" });
  const found = documents.find((each) => each.name === name);
  return found && { ...parseDocument(found.json), revision: found.revision };
}

/** A free name. A tag that gets it is deleted when the test ends. */
export function temporaryName(): string {
  const name = unique("tag");
  onTestFinished(async () => {
    if (await storedTag(name)) await api(TagService).delete({ name });
  });
  return name;
}

/** Creates or replaces a tag, as the console does. */
export async function saveTag(tag: string, keys: TagDocument): Promise<void> {
  const revision = (await storedTag(tag))?.revision;
  await api(CatalogService).apply({
    edits: [{ json: JSON.stringify({ tag, ...keys }), revision }],
  });
}

export async function publishTag(tag: string, keys: TagDocument): Promise<void> {
  await saveTag(tag, keys);
  await api(TagService).run({ names: [tag] });
}

/** The numbers that a tag's page must show: with a value, without one, and then per value. */
export async function cliNumbers(tag: string): Promise<number[]> {
  type Group = { value: string; count: number };
  type Counted = { with_value: number; without_value: number; groups: Group[] };
  const flags = ["--histogram", "--limit", "0"];
  const [found] = (await cli<{ tags: Counted[] }>("distribution", tag, ...flags)).tags;
  if (!found) return expect.unreachable(tag);
  const [listed] = (await api(TagService).list({ names: [tag] })).tags;
  const order = listed?.values.map(({ value }) => value) ?? [];
  const rank = ({ value }: Group) => (order.includes(value) ? order.indexOf(value) : order.length);
  const groups = found.groups.toSorted((a, b) => rank(a) - rank(b));
  return [found.with_value, found.without_value, ...groups.map(({ count }) => count)];
}

/** The numbers of a tag's page, once its first version is shown. */
export async function pageNumbers(tab: Tab): Promise<number[]> {
  await tab.page.locator("[data-coverage]").waitFor();
  await tab.settled();
  // A histogram has its numbers in its table.
  const toTable = tab.page.locator("[data-histogram] button:has(.lucide-table-2)");
  if ((await toTable.count()) > 0) await toTable.click();
  return await countsIn(tab.page.getByRole("main"));
}
