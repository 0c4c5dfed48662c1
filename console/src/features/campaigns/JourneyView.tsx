// The journey of a saved campaign, with its people at every step and on every edge.
import { Button, Select, Text } from "@mantine/core";
import { type ReactNode, useMemo, useState } from "react";
import type { Campaign, CampaignStep } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { useFragment } from "@/app/navigation";
import { LedgerCount } from "@/features/deliveries/Outcomes";
import { useProblemText } from "@/features/deliveries/ReportedProblem";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { Canvas, focusCard } from "./canvas/Canvas";
import classes from "./canvas/Canvas.module.css";
import { focusPanel, Panel, Workspace } from "./canvas/Workspace";
import { type Edge, ENTRY, linked } from "./graph";
import { MoveButton } from "./MoveButton";
import { Rules } from "./Rules";
import { StepDetails } from "./StepDetails";
import { useStepNames } from "./stepNames";
import { TrialButton, TrialPanel, useTrial } from "./Trial";
import { useT } from "./texts";

const ALL = "all";

/** The document has an edit that does not run yet, so the numbers are not about its steps. */
const hasUnapprovedEdit = ({ approval }: Campaign) =>
  approval?.cause === "edit" && approval.state !== "approved";

function StepCounts({ step, title }: { step: CampaignStep; title: string }) {
  const t = useT();
  const counts = [
    step.counted && (["reached", step.reached, step.reachedExpr] as const),
    (step.waiting > 0n || !step.counted) && (["waiting", step.waiting, step.waitingExpr] as const),
    step.counted && step.exited > 0n && (["exited", step.exited, step.exitedExpr] as const),
  ].filter((each) => each !== false);
  return counts.map(([name, count, expr]) => (
    <span key={name} data-testid={name}>
      {t(`count.${name}`)}{" "}
      <LedgerCount count={count} expr={expr} title={`${title} · ${t(`count.${name}`)}`} />
    </span>
  ));
}

interface VersionProps {
  campaign: Campaign;
  value: string;
  onChange(version: string): void;
}

function VersionSelect({ campaign, value, onChange }: VersionProps) {
  const [t, { versions }, isEdited] = [useT(), campaign, hasUnapprovedEdit(campaign)];
  if (versions.length < 2 && !isEdited) return null;
  const each = versions.toReversed().map(({ number, active }) => ({
    value: String(number),
    label: t("version.option", { number, count: active }),
  }));
  return (
    <Select
      size="xs"
      w={208}
      aria-label={t("version")}
      allowDeselect={false}
      data={[{ value: ALL, label: t(isEdited ? "version.unapproved" : "version.all") }, ...each]}
      value={value}
      onChange={(version) => onChange(version ?? ALL)}
    />
  );
}

/** Points to the people whom the current version's steps may not show. */
function EarlierVersions({ campaign, onChange }: Omit<VersionProps, "value">) {
  const t = useT();
  const earlier = campaign.versions.filter(
    ({ number, active }) => number !== campaign.version && active > 0n,
  );
  return earlier.map(({ number, active }) => (
    <Button key={number} variant="light" onClick={() => onChange(String(number))}>
      {t("version.finishing", { number, count: active })}
    </Button>
  ));
}

interface Props {
  campaign: Campaign;
  editable: boolean;
  notices: ReactNode;
}

export function JourneyView({ campaign, editable, notices }: Props) {
  const [t, f, problemText] = [useT(), useFormat(), useProblemText(campaign.steps)];
  const [chosen, setVersion] = useFragment("version", ALL);
  const [selected, setSelected] = useState<string>();
  const trial = useTrial(campaign.json);
  // A test follows the current version.
  const version = campaign.versions.find(
    ({ number }) => !trial.isOpen && String(number) === chosen,
  );
  const shown = version ?? campaign;
  const journey = useMemo(() => linked(JSON.parse(shown.json)), [shown.json]);
  const names = useStepNames(journey);
  const isRunning = version !== undefined || !hasUnapprovedEdit(campaign);
  const hasCounts = campaign.state !== "draft" && isRunning && !trial.isOpen;
  const progressOf = (id: string) =>
    hasCounts ? shown.steps.find((each) => each.id === id) : undefined;
  const titled = (name: string) => `${inOneLanguage(campaign.title) || campaign.name} · ${name}`;

  function footer(id: string) {
    const progress = progressOf(id);
    if (progress) return <StepCounts step={progress} title={titled(names.full(id))} />;
    if (id !== ENTRY || !hasCounts) return undefined;
    return (
      <span>
        {t("entered")}{" "}
        <LedgerCount count={shown.entered} expr={shown.enteredExpr} title={titled(t("entered"))} />
      </span>
    );
  }
  function edgeCount(edge: Edge) {
    const progress = progressOf(edge.from);
    const taken = progress?.counted && progress.edges.find(({ name }) => name === edge.name);
    if (!taken) return undefined;
    return (
      <span className={classes.pill} data-tone="count" data-edge={`${edge.from} ${edge.name}`}>
        <LedgerCount count={taken.people} expr={taken.expr} title={titled(names.fullEdge(edge))} />
      </span>
    );
  }
  function problemOf(id: string) {
    const progress = progressOf(id);
    return progress?.problem ? problemText(progress) : undefined;
  }
  function select(id: string | undefined, byKeyboard?: boolean) {
    if (id !== undefined) trial.close();
    setSelected(id);
    if (byKeyboard) focusPanel();
  }
  const step = journey.steps.find(({ id }) => id === selected);
  return (
    <Workspace journey={journey} notices={notices}>
      <Canvas
        {...{ journey, footer, problemOf }}
        selected={trial.isOpen ? undefined : selected}
        onSelect={select}
        onEdge={edgeCount}
        path={trial.path}
        tools={
          <>
            {!trial.isOpen && (
              <VersionSelect
                campaign={campaign}
                value={version ? chosen : ALL}
                onChange={setVersion}
              />
            )}
            <TrialButton onClick={trial.open} />
          </>
        }
      />
      {trial.isOpen ? (
        <TrialPanel trial={trial} journey={journey} />
      ) : step ? (
        <StepDetails
          {...{ campaign, journey, step }}
          progress={progressOf(step.id)}
          editable={editable && (version?.number ?? campaign.version) === campaign.version}
          onClose={() => {
            setSelected(undefined);
            focusCard(step.id);
          }}
        />
      ) : (
        <Panel title={t("overview")}>
          <Rules campaign={campaign} spec={journey} />
          {version ? (
            <Text c="dimmed">
              {t("version.since", { number: version.number, time: f.time(version.createdUnixUs) })}
            </Text>
          ) : (
            <EarlierVersions campaign={campaign} onChange={setVersion} />
          )}
          {!hasUnapprovedEdit(campaign) && <MoveButton campaign={campaign} />}
          {hasCounts && (
            <Text size="xs" c="dimmed">
              {t("count.note")}
            </Text>
          )}
        </Panel>
      )}
    </Workspace>
  );
}
