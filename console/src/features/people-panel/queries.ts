// The queries that the panel and the audience page share.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { call, useLoad } from "@/api";
import {
  InsightService,
  type TagGroupsSchema,
} from "@/api/gen/tagma/insight/v1/insight_service_pb";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { everybody, expressionOf, not, type People, treeOf } from "@/api/people";
import { SUPPORT_MIN, traitsOf } from "./traits";

/** A set of people to analyze. */
export interface Audience {
  title: string;
  tree: Expression;
  count: bigint;
  /** The tags that its conditions read, also through other audiences. */
  tags: string[];
}

/** The people that an audience is compared with. */
export type Baseline = "everybody" | "rest" | Expression;

/** Counts the people, and finds the tags that select them. */
export function useAudience(people: People, title: string) {
  return useLoad(["audience", people, title], async ({ at, signal }) => {
    const request = { expression: expressionOf(people), at };
    const [counted, explained] = await Promise.all([
      call(SegmentService.method.count, request, { signal }),
      call(SegmentService.method.explain, request, { signal }),
    ]);
    const tree = await treeOf(people, { signal });
    const tags = explained.tags.map(({ tag }) => tag);
    const audience: Audience = { title, tree, count: counted.count, tags };
    return { audience, counted };
  });
}

export function baselineTree(baseline: Baseline, target: Expression): Expression {
  if (baseline === "everybody") return everybody;
  return baseline === "rest" ? not(target) : baseline;
}

function against(baseline: Baseline) {
  if (typeof baseline === "string") return { case: "rest", value: baseline === "rest" } as const;
  return { case: "audience", value: { expression: expressionOf({ tree: baseline }) } } as const;
}

/**
 * The TGI of `tags`, or of all tags. The result names its sets, because it stays visible while the
 * next loads.
 */
export function useTraits(
  target: Expression,
  baseline: Baseline,
  tags: MessageInitShape<typeof TagGroupsSchema>[] = [],
) {
  return useLoad(["traits", target, baseline, tags], async ({ at, signal }) => {
    const response = await call(
      InsightService.method.tgi,
      {
        tags,
        target: { expression: expressionOf({ tree: target }) },
        against: against(baseline),
        supportMin: SUPPORT_MIN,
        at,
      },
      { signal },
    );
    return {
      response,
      traits: traitsOf(response),
      target,
      baseline: baselineTree(baseline, target),
    };
  });
}

export type TraitsResult = NonNullable<ReturnType<typeof useTraits>["data"]>;
