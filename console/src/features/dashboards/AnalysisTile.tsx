// The tiles for saved analyses. Each computes what its own screen does, with the filters applied.
import { Group, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { problemOf, useLoad } from "@/api";
import { Bar } from "@/charts/Bar";
import type { TimeWindow } from "@/conditions/model/types";
import { windowWords } from "@/conditions/sentences";
import { useT as useConditionT } from "@/conditions/texts";
import type { Analysis, ViewKeys } from "@/features/analysis/analysis";
import { useRowsName } from "@/features/analysis/RowsInput";
import { EventChart } from "@/features/event-chart/EventChart";
import { withRange } from "@/features/event-chart/query";
import { PropertyBreakdown, useStepTitle } from "@/features/funnel/Breakdown";
import { type FunnelForm, funnel } from "@/features/funnel/form";
import { useT as useFunnelT } from "@/features/funnel/texts";
import { useFunnel } from "@/features/funnel/useFunnel";
import { type PathsForm, pathsAnalysis } from "@/features/paths/form";
import { PathTable, usePaths } from "@/features/paths/Result";
import { type RetentionForm, retention, type Unit } from "@/features/retention/form";
import { CohortTable, useRetention } from "@/features/retention/Result";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { Warnings } from "@/ui/Warnings";
import classes from "./Dashboard.module.css";
import { type Filters, within } from "./Filters";
import { cohortsIn } from "./period";
import { useT } from "./texts";

interface Props {
  keys: ViewKeys;
  filters: Filters;
  height: number;
}

/** The number of cohorts for the period filter; undefined if there is none, or it does not fit. */
export const retentionCohorts = (keys: ViewKeys, { period, today }: Filters) =>
  period && cohortsIn(period, today, keys.retention?.period as Unit, keys.retention?.week_start);

export function AnalysisTile({ keys: saved, filters, height }: Props) {
  const keys = { ...saved, audience: within(saved.audience, filters) };
  const { period } = filters;
  const dates = period && { period: { kind: "dates", ...period } satisfies TimeWindow };
  if (keys.events) {
    const events = period ? withRange(keys.events, period) : keys.events;
    return <EventChart keys={events} audience={keys.audience} height={height} />;
  }
  if (keys.funnel) {
    return (
      <WithForm analysis={funnel} keys={keys} height={height}>
        {(form) => <FunnelTile form={{ ...form, ...dates, breakdown: [] }} />}
      </WithForm>
    );
  }
  if (keys.paths) {
    return (
      <WithForm analysis={pathsAnalysis} keys={keys} height={height}>
        {(form) => <PathsTile form={{ ...form, ...dates }} />}
      </WithForm>
    );
  }
  const periods = String(retentionCohorts(keys, filters) ?? keys.retention?.periods);
  return (
    <WithForm analysis={retention} keys={keys} height={height}>
      {(form) => <RetentionTile form={{ ...form, periods }} />}
    </WithForm>
  );
}

interface FormProps<Form> {
  analysis: Analysis<Form>;
  keys: ViewKeys;
  height: number;
  children(form: Form): ReactNode;
}

function WithForm<Form>({ analysis, keys, height, children }: FormProps<Form>) {
  const form = useLoad(["view form", keys], () => analysis.fromView(keys));
  return (
    <Loaded query={form} height={height}>
      {children}
    </Loaded>
  );
}

function Nobody() {
  return <Text c="dimmed">{useT()("nobody")}</Text>;
}

/** An analysis of an audience without people fails, which is no error on a filtered dashboard. */
const emptyIf = (error: unknown) =>
  problemOf(error).detail?.diagnostic?.id === "empty_audience" && <Nobody />;

function usePeriodWords(): (period: TimeWindow) => string {
  const t = useConditionT();
  return (period) => windowWords(t, period) || t("window.all");
}

function FunnelTile({ form }: { form: FunnelForm }) {
  const [t, f, nameOf, titleOf] = [useFunnelT(), useFormat(), useRowsName(), useStepTitle()];
  const [query, periodWords] = [useFunnel(form), usePeriodWords()];
  return (
    <Loaded query={query} empty={emptyIf(query.error)}>
      {(counted) => {
        const first = counted?.steps[0]?.count;
        if (!counted || !first) return <Nobody />;
        return (
          <div>
            <Warnings of={counted.response} />
            <Group gap="0 8px" align="baseline">
              <Text fz={24} fw={600} lh="32px">
                {f.share(counted.steps.at(-1)?.count, first)}
              </Text>
              <Text c="dimmed">
                {t("overall")} · {periodWords(form.period)}
              </Text>
            </Group>
            <ol className={classes.steps}>
              {counted.steps.map((step) => (
                <li key={step.number}>
                  <Text truncate title={nameOf(step.rows)}>
                    {nameOf(step.rows)}
                  </Text>
                  <PeopleCount
                    count={step.count}
                    people={{ tree: step.reached }}
                    title={titleOf(step)}
                  />
                  <Text c="dimmed" ta="right">
                    {f.share(step.count, first)}
                  </Text>
                  <Bar share={Number(step.count) / Number(first)} />
                </li>
              ))}
            </ol>
            <PropertyBreakdown counted={counted} />
          </div>
        );
      }}
    </Loaded>
  );
}

function RetentionTile({ form }: { form: RetentionForm }) {
  const query = useRetention(form);
  return (
    <Loaded query={query} empty={emptyIf(query.error)}>
      {(counted) =>
        counted.response.cohorts.some(({ count }) => count > 0n) ? (
          <div className={classes.cohorts}>
            <Warnings of={counted.response} />
            <CohortTable counted={counted} />
          </div>
        ) : (
          <Nobody />
        )
      }
    </Loaded>
  );
}

function PathsTile({ form }: { form: PathsForm }) {
  const [query, periodWords] = [usePaths({ form, label: form.label }), usePeriodWords()];
  return (
    <Loaded query={query} empty={emptyIf(query.error)}>
      {(counted) =>
        counted.branches[0]?.count ? (
          <div>
            <Warnings of={counted} />
            <Text c="dimmed" mb={4}>
              {periodWords(counted.form.period)}
            </Text>
            <PathTable counted={counted} />
          </div>
        ) : (
          <Nobody />
        )
      }
    </Loaded>
  );
}
