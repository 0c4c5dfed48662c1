// Coverage and distribution of the catalogue's visible rows, in the caller's row scope.
import { call, problemOf, readAt, useLoad } from "@/api";
import { type GroupCounts, InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { expressionOf, hasValue } from "@/api/people";
import { createBatcher } from "./batcher";
import { isUnique } from "./values";

export interface Summary {
  withValue: bigint | undefined;
  population: bigint;
  groups: GroupCounts[];
}

async function distributions(tags: Tag[]): Promise<Map<string, GroupCounts[]>> {
  if (tags.length === 0) return new Map();
  try {
    const request = { tags: tags.map(({ name }) => ({ tag: name })), at: await readAt() };
    const response = await call(InsightService.method.distribution, request);
    return new Map(response.tags.map(({ tag, groups }) => [tag?.name ?? "", groups]));
  } catch (error) {
    if (!["invalid", "exhausted", "not_found"].includes(problemOf(error).kind)) throw error;
    if (tags.length === 1 || problemOf(error).kind === "not_found") return new Map();
    // One tag with too many values rejects the whole request. Halving finds it.
    const half = Math.ceil(tags.length / 2);
    return new Map([
      ...(await distributions(tags.slice(0, half))),
      ...(await distributions(tags.slice(half))),
    ]);
  }
}

async function load(tags: Tag[]): Promise<Summary[]> {
  const segments = tags.map(({ name }) => ({ expression: expressionOf({ tree: hasValue(name) }) }));
  const [{ results, population }, groups] = await Promise.all([
    call(SegmentService.method.countMany, { segments, at: await readAt() }),
    distributions(tags.filter((tag) => !isUnique(tag))),
  ]);
  return tags.map(({ name }, index) => ({
    withValue: results[index]?.count,
    population,
    groups: groups.get(name) ?? [],
  }));
}

const summaryOf = createBatcher({ quietMs: 120, size: 50, load });

/** The tag must have a published version. */
export function useSummary(tag: Tag) {
  return useLoad(["tag summary", tag.name], ({ signal }) => summaryOf(tag, signal));
}
