// The mean, total and range of a number tag, and its people in bins of equal width.
import { Text } from "@mantine/core";
import type { NumberSummary, TagDistribution } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { openPeople } from "@/app/navigation";
import { Chart } from "@/charts/Chart";
import { useFormat } from "@/i18n/format";
import { PeopleCount } from "@/ui/PeopleCount";
import { groupExpression } from "../people-panel/groups";
import { useT as useTagsT } from "../tags/texts";
import { isCode, useTagValues } from "../tags/values";
import classes from "./Detail.module.css";
import { useT } from "./texts";

interface Props {
  tag: Tag;
  found: TagDistribution;
  summary: NumberSummary;
}

/** Boundaries are round, so their trailing zeros say nothing. */
const short = (number: string) => number.replace(/(\.\d*?)0+$/, "$1").replace(/\.$/, "");

function useBins({ tag, found, summary }: Props) {
  const [words, f, values] = [useTagsT(), useFormat(), useTagValues()];
  const text = (number: string) => values.text(tag.name, short(number));
  return found.groups.flatMap(({ group, counts }, index) => {
    if (group?.values.case !== "bin") return [];
    const { low, high } = group.values.value;
    const isWide = Number(high) - Number(low) > Number(summary.binWidth) * 1.5;
    const isSingle = tag.kind === "int" && summary.binWidth === "1";
    const last = tag.kind === "int" ? text(String(BigInt(high) - 1n)) : `<${text(high)}`;
    const isBelow = isWide && index === 0;
    const outlier = isBelow ? `< ${text(high)}` : `≥ ${text(low)}`;
    const label = isWide ? outlier : isSingle ? text(low) : `${text(low)} – ${last}`;
    return {
      label,
      tick: isWide ? outlier : text(low),
      isWide,
      count: counts[0] ?? 0n,
      share: f.share(counts[0], found.withValue[0]),
      people: { tree: groupExpression(tag, group) },
      title: words("valueIs", { tag: f.name(tag), value: label }),
    };
  });
}

export function NumberHistogram(props: Props) {
  const { tag, summary } = props;
  const [t, words, f, values] = [useT(), useTagsT(), useFormat(), useTagValues()];
  const bins = useBins(props);
  const decimals = Math.max(2, summary.sum.split(".")[1]?.length ?? 0);
  const figures = { ...summary, mean: Number(summary.mean).toFixed(decimals) };
  const shown = (["mean", "sum", "min", "max"] as const).filter(
    (key) => key !== "sum" || !isCode(tag),
  );
  return (
    <div data-histogram>
      <dl className={classes.figures}>
        {shown.map((key) => (
          <div key={key} data-figure={key}>
            <dt>{t(`histogram.${key}`)}</dt>
            <dd>{values.text(tag.name, figures[key])}</dd>
          </div>
        ))}
      </dl>
      <Chart
        label={t("histogram")}
        height={240}
        option={(colors) => ({
          tooltip: { trigger: "axis", axisPointer: { type: "shadow" } },
          xAxis: {
            type: "category",
            data: bins.map(({ tick }) => tick),
            axisLabel: { showMaxLabel: true },
          },
          yAxis: {
            type: "value",
            minInterval: 1,
            axisLabel: { formatter: (count: number) => f.compact(count) },
          },
          series: [
            {
              type: "bar",
              barCategoryGap: "8%",
              barMaxWidth: 96,
              data: bins.map(({ count, isWide }) => ({
                value: Number(count),
                itemStyle: { color: isWide ? colors.muted : colors.accent },
              })),
            },
          ],
        })}
        tooltip={({ dataIndex }) => {
          const bin = bins[dataIndex];
          const rows = [
            [words("people"), f.number(bin?.count)],
            [words("share"), bin?.share ?? ""],
          ];
          return bin && { title: bin.label, rows };
        }}
        onClick={({ dataIndex }) => {
          const bin = bins[dataIndex];
          if (bin?.count) openPeople(bin.people, bin.title);
        }}
        table={{
          columns: [words("value"), words("people"), words("share")],
          rows: bins.map(({ label, count, people, title, share }) => [
            label,
            <PeopleCount key={label} {...{ count, people, title }} />,
            share,
          ]),
        }}
      />
      <Text size="xs" c="dimmed" mt="sm">
        {t(bins.some(({ isWide }) => isWide) ? "histogram.outliers" : "histogram.about", {
          width: f.number(short(summary.binWidth)),
        })}
      </Text>
    </div>
  );
}
