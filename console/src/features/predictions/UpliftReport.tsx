// The experiment of an `uplift` model, its Qini curve, and the share that is worth contacting.
import { Button, Group, Stack, Text, TextInput, Title } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useRpc } from "@/api";
import {
  type ContactShare,
  type Estimate,
  ModelService,
  type UpliftReport as Report,
} from "@/api/gen/tagma/tag/v1/model_service_pb";
import { openPeople, useFragment } from "@/app/navigation";
import { Chart } from "@/charts/Chart";
import { readNumber } from "@/conditions/model/values";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Figures } from "./Figures";
import { points } from "./quality";
import { useT } from "./texts";

/** Gains and profits are shown for an audience of this size. */
const PEOPLE = 10_000;
const TYPING_PAUSE_MS = 200;

const percentOf = (share: number) => Math.round(100 * share);

function QiniChart({ curve, best }: Pick<Report, "curve" | "best">) {
  const [t, f] = [useT(), useFormat()];
  const total = curve.at(-1)?.gain ?? 0;
  const all = [{ share: 0, gain: 0 }, ...curve].map(({ share, gain }) => [
    percentOf(share),
    PEOPLE * gain,
    PEOPLE * share * total,
  ]);
  const columns = [t("qini.share"), t("qini.model"), t("qini.random")];
  const rows = all.map(([percent, ...gains]) => [
    `${percent}%`,
    ...gains.map((gain) => f.number(Math.round(gain))),
  ]);
  const line = (index: 1 | 2) =>
    ({
      type: "line",
      name: columns[index],
      showSymbol: false,
      data: all.map((point) => [point[0], point[index]]),
    }) as const;
  return (
    <div>
      <Title order={3}>{t("qini")}</Title>
      <Text size="xs" c="dimmed">
        {t("qini.about", { people: f.number(PEOPLE) })}
      </Text>
      <Chart
        label={t("qini")}
        height={280}
        option={(colors) => ({
          tooltip: { trigger: "axis" },
          legend: { top: 0, left: 0, icon: "roundRect" },
          grid: { top: 44, right: 24, bottom: 44 },
          xAxis: {
            type: "value",
            max: 100,
            name: t("qini.axis"),
            nameLocation: "middle",
            nameGap: 26,
            axisLabel: { formatter: (percent: number) => `${percent}%` },
          },
          yAxis: { type: "value" },
          series: [
            {
              ...line(1),
              color: colors.accent,
              markLine: {
                silent: true,
                symbol: "none",
                label: { formatter: t("best.mark"), color: colors.dimmed },
                data: best?.share ? [{ xAxis: percentOf(best.share) }] : [],
              },
            },
            { ...line(2), color: colors.muted, lineStyle: { type: "dashed" } },
          ],
        })}
        tooltip={({ dataIndex }) => ({
          title: t("qini"),
          rows: columns.map((column, index) => [column, rows[dataIndex]?.[index] ?? ""]),
        })}
        table={{ columns, rows }}
      />
    </div>
  );
}

/** `tag` is absent for an earlier version, whose scores are no longer the tag's. */
function Advice({ best, tag }: { best: ContactShare; tag?: string }) {
  const [t, f, percent] = [useT(), useFormat(), percentOf(best.share)];
  const title = t("best.people", { percent });
  const open = () => openPeople({ expr: `top("${tag}", percent => ${percent})` }, title);
  const advice = percent === 0 ? "none" : percent === 100 ? "all" : "some";
  return (
    <Group justify="space-between">
      <div style={{ flex: "1 1 320px" }}>
        <Text fw={600}>{t(`best.${advice}`, { percent })}</Text>
        <Text>
          {t(`best.${advice}.profit`, {
            people: f.number(PEOPLE),
            profit: f.number(Math.round(PEOPLE * best.profit)),
            all: f.number(Math.round(PEOPLE * best.profitOfAll)),
          })}
        </Text>
      </div>
      {tag && percent > 0 && (
        <Button variant="default" onClick={open}>
          {t("best.open")}
        </Button>
      )}
    </Group>
  );
}

/** The cost and the margin as typed, and the best share for them. */
function useBestShare(tag: string, version: bigint) {
  const [[cost, setCost], [margin, setMargin]] = [useFragment("cost"), useFragment("margin")];
  const read = (typed: string) => Number(readNumber(typed));
  const [settledCost] = useDebouncedValue(cost, TYPING_PAUSE_MS);
  const [settledMargin] = useDebouncedValue(margin, TYPING_PAUSE_MS);
  const request = { tag, version, cost: read(settledCost), margin: read(settledMargin) };
  const isValid = request.cost >= 0 && request.margin > 0;
  const query = useRpc(ModelService.method.getModel, isValid ? request : undefined);
  const report = query.data?.report;
  const inputs = [
    { key: "cost", value: cost, set: setCost, isValid: read(cost) >= 0 },
    { key: "margin", value: margin, set: setMargin, isValid: read(margin) > 0 },
  ] as const;
  const best = report?.case === "uplift" ? report.value.best : undefined;
  return { inputs, best, error: query.error };
}

interface Props {
  tag: string;
  version: bigint;
  isNewest: boolean;
  report: Report;
}

export function UpliftReport({ tag, version, isNewest, report }: Props) {
  const [t, f, { inputs, best, error }] = [useT(), useFormat(), useBestShare(tag, version)];
  const figure = (label: string, estimate: Estimate | undefined) =>
    estimate && {
      label,
      value: t("points", { points: points(estimate.value) }),
      note: t("interval", { low: points(estimate.low), high: points(estimate.high) }),
    };
  return (
    <Stack>
      <Stack gap={4}>
        <Text fw={600}>{t("uplift.verdict")}</Text>
        <Text>
          {t("uplift.experiment", {
            start: report.start,
            treated: f.number(report.treated),
            control: f.number(report.control),
          })}
        </Text>
      </Stack>
      <Figures
        items={[
          figure(t("uplift.average"), report.averageEffect),
          figure(t("uplift.qini"), report.qini),
        ]}
      />
      <QiniChart curve={report.curve} best={best} />
      <Stack gap="sm">
        <Title order={3}>{t("best")}</Title>
        <Group align="flex-start">
          {inputs.map(({ key, value, set, isValid }) => (
            <TextInput
              key={key}
              w={220}
              inputMode="decimal"
              label={t(key)}
              error={value !== "" && !isValid && t(`${key}.invalid`)}
              value={value}
              onChange={({ target }) => set(target.value)}
            />
          ))}
        </Group>
        <ErrorNotice error={error} />
        <div role="status">
          {best ? (
            <Advice best={best} tag={isNewest ? tag : undefined} />
          ) : (
            <Text c="dimmed">{t("best.hint")}</Text>
          )}
        </div>
      </Stack>
    </Stack>
  );
}
