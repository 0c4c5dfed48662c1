// The funnel's result: overall conversion, a column for each step, and the breakdowns.
import { Group, Stack, Text, Tooltip } from "@mantine/core";
import { Funnel, SearchX } from "lucide-react";
import { problemOf, useReadPoint } from "@/api";
import { Hatching } from "@/charts/HeatTable";
import { PeopleMark } from "@/charts/PeopleMark";
import { type FormProps, IncompleteNote } from "@/features/analysis/AnalysisPage";
import { EmptyAudience } from "@/features/analysis/AudiencePart";
import { useRowsName } from "@/features/analysis/RowsInput";
import type { EventRows } from "@/features/analysis/rows";
import { Starters } from "@/features/analysis/Starters";
import { useFormat } from "@/i18n/format";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { Warnings } from "@/ui/Warnings";
import { Breakdown, PropertyBreakdown, useStepTitle } from "./Breakdown";
import classes from "./Funnel.module.css";
import { type FunnelForm, funnel, funnelCall, newStep, tableOf } from "./form";
import { periodOf, suggestFunnels } from "./suggestions";
import { useT } from "./texts";
import { useFitPeriod } from "./useFitPeriod";
import { type Counted, type CountedStep, useFunnel } from "./useFunnel";

export function Result({ form, onChange }: FormProps<FunnelForm>) {
  const t = useT();
  const now = useReadPoint()?.asOfUnixUs ?? 0n;
  const fit = useFitPeriod();
  const query = useFunnel(form);
  // A deleted tag or table is `not_found` too, and must be reported as an error.
  const nobody = problemOf(query.error).detail?.diagnostic?.id === "empty_audience";

  function start(events: EventRows[], lastUnixUs?: bigint) {
    onChange(
      fit({
        ...form,
        steps: events.map((rows) => newStep(rows)),
        period: periodOf(now, lastUnixUs),
        exclude: undefined,
        only: undefined,
      }),
    );
  }
  if (!tableOf(form)) {
    return (
      <Starters
        icon={Funnel}
        title={t("start")}
        kind="funnel"
        suggest={suggestFunnels}
        onStart={start}
      />
    );
  }
  if (!funnelCall(form))
    return <Empty icon={Funnel} title={t("invalidTime")} description={t("invalidTime.hint")} />;
  return (
    <Stack gap="md">
      {!funnel.isComplete(form) && <IncompleteNote />}
      <Loaded query={query} height={400} empty={nobody && <EmptyAudience />}>
        {(counted) => counted && <Outcome counted={counted} />}
      </Loaded>
    </Stack>
  );
}

function Outcome({ counted }: { counted: Counted }) {
  const [t, f, nameOf] = [useT(), useFormat(), useRowsName()];
  const { response, steps } = counted;
  const [first, last] = [steps[0], steps.at(-1)];
  if (!first || !last) return null;
  return (
    <Stack gap="md">
      <Warnings of={response} />
      {first.count === 0n ? (
        <Empty
          icon={SearchX}
          title={t("nobody", { step: nameOf(first.rows) })}
          description={t("nobody.hint")}
        />
      ) : (
        <>
          <Group gap="sm" align="baseline">
            <Group gap="sm" align="baseline" role="status" mr="auto">
              <Text fz={32} fw={600} lh="40px">
                {f.share(last.count, first.count)}
              </Text>
              <Text c="dimmed">{t("overall")}</Text>
            </Group>
            <Group gap={6} c="dimmed" fz="xs">
              <span className={classes.swatch} />
              <span>{t("reached")}</span>
              <Hatching />
              <span>{t("lost")}</span>
            </Group>
          </Group>
          <ol className={classes.columns} aria-label={t("chart")}>
            {steps.map((step) => (
              <StepColumn key={step.number} step={step} first={first.count} />
            ))}
          </ol>
          <PropertyBreakdown counted={counted} />
          {response.tags.map((distribution) => (
            <Breakdown key={distribution.tag?.name} counted={counted} distribution={distribution} />
          ))}
        </>
      )}
    </Stack>
  );
}

function StepColumn({ step, first }: { step: CountedStep; first: bigint }) {
  const [t, f] = [useT(), useFormat()];
  const name = useRowsName()(step.rows);
  const { number, count, previous } = step;
  const reached = { count, people: { tree: step.reached }, title: useStepTitle()(step) };
  const lost = {
    count: previous === undefined ? undefined : previous - count,
    people: { tree: step.lost },
    title: t("title.lost", { step: number, name }),
  };
  const bar = (part: typeof lost, kind: "lost" | "reached") =>
    Boolean(part.count) && (
      <Tooltip label={t("tooltip", { people: part.title, count: part.count })} multiline maw={360}>
        <PeopleMark
          {...part}
          className={classes.bar}
          data-bar={kind}
          style={{ height: `${(100 * Number(part.count)) / Number(first)}%` }}
        />
      </Tooltip>
    );
  return (
    <li className={classes.column}>
      <div className={classes.plot}>
        {bar(lost, "lost")}
        {bar(reached, "reached")}
      </div>
      <Text truncate fw={600} title={name}>
        <span className={classes.number}>{number}</span> {name}
      </Text>
      <dl className={classes.figures}>
        <dt>{t("people")}</dt>
        <dd>
          <PeopleCount {...reached} />
        </dd>
        {previous !== undefined && (
          <>
            <dt>{t("ofPrevious")}</dt>
            <dd>{f.share(count, previous)}</dd>
            <dt>{t("ofFirst")}</dt>
            <dd>{f.share(count, first)}</dd>
            <dt>{t("lost")}</dt>
            <dd>
              <PeopleCount {...lost} />
            </dd>
          </>
        )}
      </dl>
    </li>
  );
}
