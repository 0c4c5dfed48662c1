// Follows tags while they are refreshed, so that a page shows their new values by itself.
import { useEffect, useMemo } from "react";
import { useReadPoint, useRpc } from "@/api";
import type { Segment } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { type Tag, TagService } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { BUSY_POLL_MS, includeVersions } from "@/api/readPoint";

const IDLE_POLL_MS = 4000;

/** The names of the tags that an expression reads, also through saved audiences. */
export function tagsIn(tree: Expression, tags: Tag[], segments: Segment[]): string[] {
  const [written, seen] = [new Set<string>(), new Set<string>()];
  function visit(node: unknown): void {
    if (typeof node !== "object" || node === null) return;
    const { case: kind, value } = node as { case?: string; value?: unknown };
    if (kind === "tag") written.add(String(value).toLowerCase());
    else if (kind === "segment" && !seen.has(String(value))) {
      seen.add(String(value));
      visit(segments.find(({ name }) => name === value)?.tree);
    } else Object.values(node).forEach(visit);
  }
  visit(tree);
  // An expression can also call a tag by its display name.
  const called = (text: string) =>
    tags.find(({ name }) => name === text) ??
    tags.find(({ display }) => Object.values(display).some((one) => one.toLowerCase() === text));
  return [...new Set([...written].flatMap((text) => called(text)?.name ?? []))].sort();
}

/** The present state of these tags. Moves the read point when one of them gets a new version. */
export function useFollowedTags(names: string[]): Tag[] {
  const { data } = useRpc(TagService.method.list, names.length > 0 ? { names } : undefined, {
    staleTime: 0,
    refetchInterval: ({ state }) =>
      state.data?.tags.some(({ stale }) => stale?.refreshing) ? BUSY_POLL_MS : IDLE_POLL_MS,
  });
  // The response may still be that of other names.
  const key = names.join();
  const tags = useMemo(() => {
    const wanted = new Set(key.split(","));
    return data?.tags.filter(({ name }) => wanted.has(name)) ?? [];
  }, [data, key]);
  const point = useReadPoint();
  useEffect(() => {
    if (point) includeVersions(tags);
  }, [tags, point]);
  return tags;
}
