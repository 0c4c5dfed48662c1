// Counts a funnel, and says which people are behind each of its numbers.
import { call, useLoad } from "@/api";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { expressionOf } from "@/api/people";
import { leaf } from "@/conditions/model/tree";
import { audienceTree } from "@/features/analysis/analysis";
import { chosenSteps, type FunnelForm, funnelCall, peopleAt, splitOf } from "./form";

/** The result describes its own steps, because it stays visible while the next one loads. */
export function useFunnel(form: FunnelForm) {
  const [funnel, audience, chosen] = [
    funnelCall(form),
    audienceTree(form.audience),
    chosenSteps(form),
  ];
  const numbers = chosen.map((step) => form.steps.indexOf(step) + 1);
  const split = splitOf(form);
  return useLoad(
    ["funnel", funnel, audience, form.breakdown, numbers, split],
    async ({ at, signal }) => {
      if (!funnel) return undefined;
      const response = await call(
        InsightService.method.funnel,
        {
          expression: expressionOf({ tree: leaf(funnel) }),
          audience: audience && { expression: expressionOf({ tree: audience }) },
          tags: form.breakdown.map((tag) => ({ tag })),
          split,
          at,
        },
        { signal },
      );
      const steps = chosen.map(({ rows }, index) => ({
        number: numbers[index] ?? 0,
        rows,
        count: response.bars[index]?.count ?? 0n,
        /** The count of the step before; undefined for the first. */
        previous: response.bars[index - 1]?.count,
        reached: peopleAt(funnel, audience, index + 1),
        lost: peopleAt(funnel, audience, index, true),
      }));
      return { response, steps, split };
    },
    { enabled: funnel !== undefined },
  );
}

export type Counted = NonNullable<ReturnType<typeof useFunnel>["data"]>;
export type CountedStep = Counted["steps"][number];
