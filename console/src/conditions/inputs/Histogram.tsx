// The distribution of a number tag, shown while its threshold is entered.
import { Group, Text } from "@mantine/core";
import { call, useLoad } from "@/api";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { histogramEdges, passes } from "../model/histogram";
import type { Test } from "../model/types";
import { useT } from "../texts";
import classes from "./Inputs.module.css";

export interface Bin {
  low: string;
  high: string;
  people: bigint;
}

/** The default bins hold equal numbers of people, so they only locate the bulk of the values. */
export function useBins(tag: string, enabled: boolean): Bin[] | undefined {
  const query = useLoad(
    ["histogram", tag],
    async ({ at, signal }) => {
      async function load(edges?: string[]) {
        const tags = [{ tag, bins: edges && { case: "edges" as const, value: { edges } } }];
        const [distribution] = (
          await call(InsightService.method.distribution, { tags, at }, { signal })
        ).tags;
        const bins = (distribution?.groups ?? []).map(({ group, counts }): Bin => {
          const { low, high } =
            group?.values.case === "bin"
              ? group.values.value
              : { low: group?.values.value ?? "", high: "" };
          return { low, high, people: counts[0] ?? 0n };
        });
        return { bins, whole: distribution?.tag?.kind === "int" };
      }
      const { bins, whole } = await load();
      const [first, last] = [bins[0], bins.at(-1)];
      const edges = first && last?.high && histogramEdges(first.low, last.low, last.high, whole);
      return edges ? (await load(edges)).bins : bins;
    },
    { enabled, placeholderData: undefined },
  );
  return query.data;
}

export function Histogram({
  bins,
  test,
  onPick,
}: {
  bins: Bin[];
  test: Test;
  onPick(value: string): void;
}) {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const tallest = Math.max(1, ...bins.map((bin) => Number(bin.people)));
  const last = bins.at(-1);
  return (
    <>
      <Text size="xs" c="dimmed">
        {t("histogram")}
      </Text>
      {/* A shortcut for the pointer: with a keyboard, the value is typed. */}
      <div className={classes.histogram} aria-hidden>
        {bins.map(({ low, high, people }) => (
          <div
            key={low}
            className={classes.bin}
            title={`${f.number(low)}${high && ` – ${f.number(high)}`}: ${common("people", { count: people })}`}
            data-matches={
              passes(test, high ? (Number(low) + Number(high)) / 2 : Number(low)) || undefined
            }
            onPointerDown={(event) => {
              event.preventDefault();
              onPick(low);
            }}
          >
            <span
              style={{ height: people ? `max(2px, ${(100 * Number(people)) / tallest}%)` : 0 }}
            />
          </div>
        ))}
      </div>
      <Group justify="space-between" fz="xs" c="dimmed">
        <span>{f.number(bins[0]?.low)}</span>
        {bins.length > 4 && <span>{f.number(bins[Math.floor(bins.length / 2)]?.low)}</span>}
        <span>{last?.high ? `≥ ${f.number(last.low)}` : f.number(last?.low)}</span>
      </Group>
    </>
  );
}
