// The sizes and overlaps of several audiences.
import { call, useLoad } from "@/api";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { expressionOf } from "@/api/people";
import type { Titled } from "@/features/people-panel/TraitList";

/** The result names its audiences, because it stays visible while the next one loads. */
export function useCompare(given: Titled[]) {
  const sides = given.map(({ tree, title }) => ({ tree, title }));
  return useLoad(
    ["compare", sides],
    async ({ at, signal }) => {
      const audiences = sides.map(({ tree }) => ({ expression: expressionOf({ tree }) }));
      return {
        sides,
        response: await call(InsightService.method.compare, { audiences, at }, { signal }),
      };
    },
    { enabled: sides.length > 1 },
  );
}

export type Compared = NonNullable<ReturnType<typeof useCompare>["data"]>;
