// The retention result: the heat table of cohorts, and the curve of their average.
import { Group, Stack } from "@mantine/core";
import { CalendarRange, SearchX } from "lucide-react";
import { call, useLoad } from "@/api";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { expressionOf } from "@/api/people";
import { Chart } from "@/charts/Chart";
import { Hatching, HeatCell, HeatTable } from "@/charts/HeatTable";
import { type FormProps, IncompleteNote } from "@/features/analysis/AnalysisPage";
import { audienceTree } from "@/features/analysis/analysis";
import { useRowsName } from "@/features/analysis/RowsInput";
import { existsOf } from "@/features/analysis/rows";
import { Starters } from "@/features/analysis/Starters";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { average, cellOf, fullHeat } from "./cohorts";
import { PERIODS, periodsOf, type RetentionForm, retention, UNITS } from "./form";
import { useT } from "./texts";

/** The result describes its own events, because it stays visible while the next one loads. */
export function useRetention(form: RetentionForm) {
  const { first, unit } = form;
  const again = form.again?.table ? form.again : undefined;
  const input = (tree?: Expression) => tree && { expression: expressionOf({ tree }) };
  const request = {
    first: input(existsOf(first)),
    again: input(again && existsOf(again)),
    audience: input(audienceTree(form.audience)),
    period: UNITS[unit],
    periods: periodsOf(form),
    weekStart: form.weekStart,
  };
  return useLoad(
    ["retention", request],
    async ({ at, signal }) => {
      const response = await call(InsightService.method.retention, { ...request, at }, { signal });
      // With one event for both, everybody "returns" in their own period.
      const columns = [...response.cohorts.keys()].slice(again ? 0 : 1);
      return { response, columns, first, again: again ?? first, unit };
    },
    { enabled: first.table !== "" && request.periods !== undefined },
  );
}

type Counted = NonNullable<ReturnType<typeof useRetention>["data"]>;

export function Result({ form, onChange }: FormProps<RetentionForm>) {
  const [t, nameOf] = [useT(), useRowsName()];
  const query = useRetention(form);
  if (!form.first.table) {
    return (
      <Starters
        kind="retention"
        icon={CalendarRange}
        title={t("start")}
        choose={(events) => events.slice(0, 1)}
        onStart={([first = form.first]) => onChange({ ...form, first })}
      />
    );
  }
  if (periodsOf(form) === undefined)
    return <Empty icon={CalendarRange} title={t("periods.invalid", PERIODS)} />;
  return (
    <Stack gap="md">
      {!retention.isComplete(form) && <IncompleteNote />}
      <Loaded query={query} height={400}>
        {(counted) => (
          <Stack gap="md">
            <Warnings of={counted.response} />
            {counted.response.cohorts.some(({ count }) => count > 0n) ? (
              <>
                <Cohorts counted={counted} />
                <Curve counted={counted} />
              </>
            ) : (
              <Empty
                icon={SearchX}
                title={t("nobody", { event: nameOf(counted.first) })}
                description={t("nobody.hint")}
              />
            )}
          </Stack>
        )}
      </Loaded>
    </Stack>
  );
}

function usePeriodName({ unit }: Counted): (later: number) => string {
  const t = useT();
  return (later) => (later === 0 ? t(`same.${unit}`) : t(`later.${unit}`, { number: later }));
}

function Cohorts({ counted }: { counted: Counted }) {
  const [t, nameOf] = [useT(), useRowsName()];
  const events = { first: nameOf(counted.first), again: nameOf(counted.again) };
  const legend = (
    <Group gap={6} c="dimmed" fz="xs">
      <Hatching />
      {t("unfinished")}
    </Group>
  );
  return (
    <Section flush title={t("table")} description={t("table.note", events)} actions={legend}>
      <CohortTable counted={counted} />
    </Section>
  );
}

export function CohortTable({ counted }: { counted: Counted }) {
  const [t, f, nameOf, periodName] = [useT(), useFormat(), useRowsName(), usePeriodName(counted)];
  const { response, columns, unit } = counted;
  const { cohorts } = response;
  const events = { first: nameOf(counted.first), again: nameOf(counted.again) };
  const scale = fullHeat(cohorts);
  return (
    <HeatTable label={t("table")}>
      <thead>
        <tr>
          <th scope="col">{t(`cohort.${unit}`)}</th>
          <th scope="col">{t("people")}</th>
          {columns.map((later) => (
            <th key={later} scope="col">
              {periodName(later)}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {cohorts.map((cohort, row) => {
          const day = unit === "month" ? cohort.day.slice(0, 7) : cohort.day;
          const title = t(`title.${unit}`, { day, event: events.first });
          return (
            <tr key={cohort.day}>
              <th scope="row">{day}</th>
              <td>
                <PeopleCount count={cohort.count} people={{ expr: cohort.segment }} title={title} />
              </td>
              {columns.map((later) => {
                const cell = cellOf(cohorts, row, later);
                if (!cell || !cohort.count) return <td key={later} />;
                const key = cell.unfinished ? "title.unfinished" : "title.cell";
                return (
                  <HeatCell
                    key={later}
                    heat={cell.share / scale}
                    count={cell.count}
                    share={f.percent(cell.share)}
                    people={cell.people}
                    title={t(key, {
                      cohort: title,
                      period: periodName(later),
                      event: events.again,
                    })}
                    hatched={cell.unfinished}
                  />
                );
              })}
            </tr>
          );
        })}
      </tbody>
      <tfoot>
        <tr>
          <th scope="row">{t("average")}</th>
          <td />
          {columns.map((later) => (
            <td key={later}>{f.percent(average(cohorts, later))}</td>
          ))}
        </tr>
      </tfoot>
    </HeatTable>
  );
}

function Curve({ counted }: { counted: Counted }) {
  const [t, f, periodName] = [useT(), useFormat(), usePeriodName(counted)];
  const points = counted.columns.flatMap((later) => {
    const share = average(counted.response.cohorts, later);
    return share === undefined ? [] : [{ name: periodName(later), share }];
  });
  if (points.length < 2) return null;
  return (
    <Section title={t("curve")} description={t("curve.note")}>
      <Chart
        label={t("curve")}
        height={200}
        option={(colors) => ({
          xAxis: { type: "category", data: points.map(({ name }) => name) },
          yAxis: {
            type: "value",
            splitNumber: 4,
            axisLabel: { formatter: (share: number) => f.percent(share) },
          },
          series: [
            {
              type: "line",
              color: colors.accent,
              symbolSize: 8,
              data: points.map(({ share }) => share),
            },
          ],
        })}
        tooltip={({ dataIndex }) => {
          const point = points[dataIndex];
          return point && { title: point.name, rows: [[t("average"), f.percent(point.share)]] };
        }}
        table={{
          columns: [t("periods"), t("average")],
          rows: points.map(({ name, share }) => [name, f.percent(share)]),
        }}
      />
    </Section>
  );
}
