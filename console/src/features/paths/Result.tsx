// The tree of paths with one open branch per step, and a table of the most common paths.
import { Stack, Text, UnstyledButton } from "@mantine/core";
import { SearchX } from "lucide-react";
import { call, useLoad } from "@/api";
import {
  HistoryService,
  type PathBranch,
  PathBranchKind,
} from "@/api/gen/tagma/insight/v1/history_service_pb";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { expressionOf } from "@/api/people";
import { useFragmentJson } from "@/app/navigation";
import { Sankey, seriesColor } from "@/charts/Sankey";
import { eventName, useVocabulary } from "@/conditions/vocabulary";
import { IncompleteNote } from "@/features/analysis/AnalysisPage";
import { audienceTree } from "@/features/analysis/analysis";
import { useRowsName } from "@/features/analysis/RowsInput";
import { useFormat } from "@/i18n/format";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { type PathsForm, pathCall, pathsAnalysis } from "./form";
import { useT } from "./texts";

const COMMON_PATHS = 20;

interface Settings {
  form: PathsForm;
  /** The column that names the steps. */
  label: string;
}

/** A result keeps its settings, because it stays visible while the next one loads. */
interface Counted extends Settings {
  branches: PathBranch[];
}

export function usePaths({ form, label }: Settings) {
  const input = (tree?: Expression) => tree && { expression: expressionOf({ tree }) };
  const request = {
    path: input(pathCall(form, label)),
    audience: input(audienceTree(form.audience)),
    branches: Number(form.branches),
  };
  return useLoad(
    ["paths", request],
    async ({ at, signal }) => ({
      ...(await call(HistoryService.method.paths, { ...request, at }, { signal })),
      form,
      label,
    }),
    { enabled: request.path !== undefined },
  );
}

export function Result({ form, label }: Settings) {
  const [t, nameOf, query] = [useT(), useRowsName(), usePaths({ form, label })];
  if (!pathCall(form, label)) return <IncompleteNote />;
  return (
    <Stack>
      {!pathsAnalysis.isComplete(form) && <IncompleteNote />}
      <Loaded query={query} height={400}>
        {(counted) =>
          counted.branches[0]?.count ? (
            <Stack>
              <Warnings of={counted} />
              {counted.steps < Number(counted.form.steps) && (
                <Text c="yellow">{t("shortened", { step: counted.steps })}</Text>
              )}
              <Tree counted={counted} />
              <Section flush title={t("common")}>
                <PathTable counted={counted} />
              </Section>
            </Stack>
          ) : (
            <Empty icon={SearchX} title={t("nobody", { event: nameOf(counted.form.start) })} />
          )
        }
      </Loaded>
    </Stack>
  );
}

interface Step extends Pick<PathBranch, "kind" | "label" | "step" | "count"> {
  id: string;
  name: string;
  /** The names of all steps up to this one, in order of time. */
  title: string;
  /** The labels after the start. */
  trail: string[];
  people: { expr: string };
  parent?: Step;
  children: Step[];
}

function useSteps({ branches, form, label }: Counted): Step[] {
  const [t, v, nameOf] = [useT(), useVocabulary(), useRowsName()];
  const { start, direction } = form;
  function name(branch: PathBranch): string {
    if (branch.kind === PathBranchKind.START) return nameOf(start);
    if (branch.kind === PathBranchKind.END) return t(`end.${direction}`);
    if (branch.kind === PathBranchKind.OTHER) return t("other");
    return label === v.tables.get(start.table)?.event
      ? eventName(v, start.table, branch.label)
      : branch.label;
  }
  const steps: Step[] = [];
  for (const branch of branches) {
    const parent = steps[branch.parent ?? -1];
    const names = parent ? [parent.title, name(branch)] : [name(branch)];
    const step: Step = {
      ...branch,
      id: String(steps.length),
      name: name(branch),
      title: (direction === "before" ? names.reverse() : names).join(" → "),
      trail: parent ? [...parent.trail, branch.label] : [],
      people: { expr: branch.segment },
      parent,
      children: [],
    };
    parent?.children.push(step);
    steps.push(step);
  }
  return steps;
}

function Tree({ counted }: { counted: Counted }) {
  const [t, steps, { direction }] = [useT(), useSteps(counted), counted.form];
  const [trail, follow] = useFragmentJson<string[]>("open", [], Array.isArray);
  const open: Step[] = [];
  for (let step = steps[0]; step;) {
    open.push(step);
    const parents: Step[] = step.children.filter(({ children }) => children.length);
    step = parents.find(({ label }) => label === trail[open.length - 1]) ?? parents[0];
  }
  const labels = [...new Set(steps.map(({ label }) => label))];
  const shown = steps.filter(({ parent }) => !parent || open.includes(parent));
  const nodes = shown.map((step) => ({
    ...step,
    column: step.step,
    color: seriesColor(
      step.parent && step.kind !== PathBranchKind.EVENT ? -1 : labels.indexOf(step.label),
    ),
    label: (
      <>
        {step.parent && step.children.length ? (
          <UnstyledButton
            fz="inherit"
            fw={open.includes(step) ? 700 : undefined}
            title={step.name}
            aria-expanded={open.includes(step)}
            onClick={() => follow(step.trail)}
          >
            {step.name} ›
          </UnstyledButton>
        ) : (
          <span title={step.name}>{step.name}</span>
        )}
        <PeopleCount count={step.count} people={step.people} title={step.title} />
      </>
    ),
  }));
  return (
    <Section title={t(direction)} description={t("tree.note")}>
      <Sankey
        label={t(direction)}
        nodes={nodes}
        headings={[
          t("event"),
          ...open.map(({ step }) => t(`step.${direction}`, { step: step + 1 })),
        ]}
        links={nodes.flatMap((node) =>
          node.parent ? [{ ...node, from: node.parent.id, to: node.id }] : [],
        )}
      />
    </Section>
  );
}

/** The most common paths. */
export function PathTable({ counted }: { counted: Counted }) {
  const [t, f, steps] = [useT(), useFormat(), useSteps(counted)];
  const leaves = steps.filter(({ children }) => !children.length);
  return (
    <DataTable<Step>
      label={t("common")}
      rows={leaves.sort((a, b) => Number(b.count - a.count)).slice(0, COMMON_PATHS)}
      rowKey={({ id }) => id}
      columns={[
        { key: "path", header: t("path"), cell: ({ title }) => title },
        {
          key: "people",
          header: t("people"),
          align: "right",
          width: 100,
          cell: ({ count, people, title }) => (
            <PeopleCount count={count} people={people} title={title} />
          ),
        },
        {
          key: "share",
          header: t("share"),
          align: "right",
          width: 100,
          cell: ({ count }) => f.share(count, steps[0]?.count),
        },
      ]}
    />
  );
}
