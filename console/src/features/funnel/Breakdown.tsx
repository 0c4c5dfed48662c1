// A funnel by the values of a tag or of a step's property: people and conversion at every step.
import { Text } from "@mantine/core";
import type { TagDistribution } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { allOf, hasValue, not, type People } from "@/api/people";
import { Bar } from "@/charts/Bar";
import { useVocabulary } from "@/conditions/vocabulary";
import { useRowsName } from "@/features/analysis/RowsInput";
import { groupExpression, groupStart, isOrdered } from "@/features/people-panel/groups";
import { useTagValues } from "@/features/tags/values";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import classes from "./Funnel.module.css";
import { useT } from "./texts";
import type { Counted, CountedStep } from "./useFunnel";

interface Row {
  label: string;
  peopleAt(step: CountedStep, index: number): People;
  /** One count per step. */
  counts: bigint[];
}

export function useStepTitle(): (step: CountedStep) => string {
  const [t, nameOf] = [useT(), useRowsName()];
  return ({ number, rows }) => t("title.reached", { step: number, name: nameOf(rows) });
}

const conversion = ({ counts }: Row) => Number(counts.at(-1)) / Number(counts[0]);

export function Breakdown({
  counted: { steps },
  distribution,
}: {
  counted: Counted;
  distribution: TagDistribution;
}) {
  const t = useT();
  const common = useCommon();
  const f = useFormat();
  const shown = useTagValues();
  const { tag, groups, withValue } = distribution;
  if (!tag) return null;
  // The first count of a distribution is that of the whole audience.
  const rows = groups.map(({ group, counts }) => ({
    value: groupStart(group),
    label: shown.group(tag.name, group),
    peopleAt: ({ reached }: CountedStep) => ({ tree: allOf(reached, groupExpression(tag, group)) }),
    counts: counts.slice(1),
  }));
  if (!isOrdered(tag.kind)) rows.sort((a, b) => Number(b.counts[0]) - Number(a.counts[0]));
  const values = shown.sorted(tag.name, rows, ({ value }) => value).map(({ value, ...row }) => row);
  const without = {
    label: common("noValue"),
    peopleAt: ({ reached }: CountedStep) => ({ tree: allOf(reached, not(hasValue(tag.name))) }),
    counts: steps.map(({ count }, index) => count - (withValue[index + 1] ?? 0n)),
  };
  return (
    <ConversionTable
      name={f.name(tag)}
      note={t(tag.severalValues ? "by.several" : "by.note")}
      steps={steps}
      rows={[...values, without]}
    />
  );
}

export function PropertyBreakdown({ counted: { response, steps, split } }: { counted: Counted }) {
  const t = useT();
  const common = useCommon();
  const { tables, f } = useVocabulary();
  const step = split && steps[split.step - 1];
  if (!split || !step || response.groups.length === 0) return null;
  const column = tables.get(step.rows.table)?.columns.find(({ name }) => name === split.column);
  const rows = response.groups.map(
    ({ value, isOther, bars }): Row => ({
      label: value ?? (isOther ? t("split.other") : common("noValue")),
      peopleAt: (_, index) => ({ expr: bars[index]?.segment ?? "" }),
      counts: bars.map(({ count }) => count),
    }),
  );
  return (
    <ConversionTable
      name={f.name(column ?? { name: split.column })}
      note={t("split.note", { step: step.number })}
      steps={steps}
      rows={rows}
    />
  );
}

function ConversionTable({
  name,
  note,
  steps,
  rows,
}: {
  name: string;
  note: string;
  steps: CountedStep[];
  rows: Row[];
}) {
  const t = useT();
  const f = useFormat();
  const nameOf = useRowsName();
  const titleOf = useStepTitle();
  const stepColumn = (step: CountedStep, index: number): Column<Row> => ({
    key: String(step.number),
    align: "right",
    header: (
      <span className={classes.label} title={nameOf(step.rows)}>
        {step.number} {nameOf(step.rows)}
      </span>
    ),
    sortBy: ({ counts }) => counts[index],
    cell: ({ label, peopleAt, counts }) => (
      <>
        <PeopleCount
          count={counts[index]}
          people={peopleAt(step, index)}
          title={t("title.value", { step: titleOf(step), tag: name, value: label })}
        />
        {index > 0 && (
          <span className={classes.rate}>{f.share(counts[index], counts[index - 1])}</span>
        )}
      </>
    ),
  });
  const title = t("by", { tag: name });
  return (
    <Section flush title={title} description={note}>
      <DataTable<Row>
        label={title}
        maxHeight={480}
        rows={rows.filter(({ counts }) => counts[0])}
        rowKey={(_, index) => index}
        columns={[
          {
            key: "value",
            header: name,
            cell: ({ label }) => (
              <span className={classes.label} title={label}>
                {label}
              </span>
            ),
          },
          ...steps.map(stepColumn),
          {
            key: "conversion",
            header: t("ofFirst"),
            align: "right",
            width: 160,
            sortBy: conversion,
            cell: (row) => (
              <div className={classes.conversion}>
                <Bar share={conversion(row)} />
                <Text span>{f.percent(conversion(row))}</Text>
              </div>
            ),
          },
        ]}
      />
    </Section>
  );
}
