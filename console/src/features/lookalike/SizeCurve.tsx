// Chooses a size on the curve of minimum scores, and saves that many people.
import { Button, Group, NumberInput, Slider, Text } from "@mantine/core";
import { useState } from "react";
import type { LookalikeResponse } from "@/api/gen/tagma/insight/v1/lookalike_service_pb";
import type { People } from "@/api/people";
import { useSession } from "@/api/session";
import { Chart } from "@/charts/Chart";
import { useFormat } from "@/i18n/format";
import { Section } from "@/ui/Section";
import type { Spec } from "./model";
import { SaveDialog } from "./SaveDialog";
import { useT } from "./texts";

interface Props {
  spec: Spec;
  found: LookalikeResponse;
  people?: People;
  /** `found` belongs to earlier options. */
  stale: boolean;
}

export function SizeCurve({ spec, found, people, stale }: Props) {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  const [curve, candidates] = [found.curve, Number(found.candidates)];
  const [typed, setTyped] = useState<string | number>(Math.ceil(candidates / 10));
  const [saving, setSaving] = useState(false);
  const size = Math.min(Math.max(1, Number(typed)), candidates);
  const chosen = curve.find((point) => point.size >= size);
  const columns = [t("size"), t("score"), t("recall")];
  const rows = curve.map((at) => [f.number(at.size), f.number(at.score), f.percent(at.recall)]);
  const save = (
    <Button disabled={stale} onClick={() => setSaving(true)}>
      {t("save")}
    </Button>
  );
  return (
    <Section
      title={t("size.title")}
      description={t("size.hint")}
      actions={can("define_segments") && save}
    >
      <Chart
        label={t("size.title")}
        height={220}
        option={(colors) => ({
          tooltip: { trigger: "axis" },
          grid: { top: 32 },
          xAxis: {
            type: "value",
            max: candidates,
            axisLabel: { formatter: (people: number) => f.compact(people) },
          },
          yAxis: {
            type: "value",
            name: t("score"),
            scale: true,
            axisLabel: { formatter: (score: number) => f.compact(score) },
          },
          series: [
            {
              type: "line",
              showSymbol: false,
              data: curve.map((point) => [Number(point.size), Number(point.score)]),
              markLine: {
                silent: true,
                symbol: "none",
                label: { formatter: f.number(size), color: colors.dimmed },
                data: [{ xAxis: size }],
              },
            },
          ],
        })}
        tooltip={({ dataIndex }) => ({
          title: t("size.title"),
          rows: columns.map((column, at) => [column, rows[dataIndex]?.[at] ?? ""]),
        })}
        table={{ columns, rows }}
      />
      <Group align="flex-end" my="xs">
        <NumberInput
          w={160}
          label={t("size")}
          min={1}
          max={candidates}
          allowDecimal={false}
          allowNegative={false}
          hideControls
          value={typed}
          onChange={setTyped}
        />
        <Slider
          flex={1}
          mb={8}
          thumbLabel={t("size.slider")}
          label={null}
          max={Math.max(1, candidates)}
          step={Math.max(1, 10 ** (String(candidates).length - 3))}
          value={size}
          onChange={(next) => setTyped(Math.max(1, next))}
        />
      </Group>
      <Text size="xs" c="dimmed">
        {chosen?.recall !== undefined &&
          t("lift", {
            share: f.share(chosen.size, candidates),
            recall: f.percent(chosen.recall),
          })}{" "}
        {found.includesSource && t("includesSource")}
      </Text>
      {saving && (
        <SaveDialog
          spec={spec}
          found={found}
          people={people}
          size={size}
          onClose={() => setSaving(false)}
        />
      )}
    </Section>
  );
}
