// The editor of a campaign: the canvas of its journey, and a panel for what is selected.

import { ActionIcon, Button, List, Stack, Text } from "@mantine/core";
import { useHotkeys } from "@mantine/hooks";
import { Redo2, Target, Undo2 } from "lucide-react";
import { useState } from "react";
import { useRpc } from "@/api";
import { usePurchase } from "@/api/businessEvents";
import { type Campaign, CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { Link, useFragmentValue } from "@/app/navigation";
import { paths } from "@/app/paths";
import { focusCard } from "@/features/campaigns/canvas/Canvas";
import { focusPanel, Workspace } from "@/features/campaigns/canvas/Workspace";
import {
  allEdges,
  documentOf,
  ENTRY,
  type Journey,
  type LinkedStep,
} from "@/features/campaigns/graph";
import { useStepNames } from "@/features/campaigns/stepNames";
import { TrialButton, TrialPanel, useTrial } from "@/features/campaigns/Trial";
import { useT as useCampaignT } from "@/features/campaigns/texts";
import { StateBadge } from "@/features/campaigns/Words";
import { ConsentNotice } from "@/features/consent-columns/ConsentNotice";
import { useChannelOptions } from "@/features/deliveries/queries";
import { nameFromTitle } from "@/features/tag-builder/names";
import { useCommon } from "@/i18n";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { EntryPanel, RulesPanel } from "./CampaignPanels";
import { EditCanvas } from "./EditCanvas";
import { EditDialog } from "./EditDialog";
import { remove } from "./edits";
import { gapsOf } from "./gaps";
import { StepPanel } from "./StepPanel";
import { useT } from "./texts";
import { useJourney } from "./useJourney";
import { stepProblem, useSave } from "./useSave";

function UndoButtons({ undo, redo }: { undo?(): void; redo?(): void }) {
  const [t, common] = [useT(), useCommon()];
  // Inside a text field these keys undo the typing, so `useHotkeys` leaves them alone there.
  useHotkeys([
    ["mod+z", () => undo?.()],
    ["mod+shift+z", () => redo?.()],
  ]);
  const buttons = [
    [common("undo"), Undo2, undo],
    [t("redo"), Redo2, redo],
  ] as const;
  return buttons.map(([label, Icon, act]) => (
    <ActionIcon
      key={label}
      aria-label={label}
      title={label}
      disabled={!act}
      bg={act ? undefined : "none"}
      onClick={act}
    >
      <Icon size={16} />
    </ActionIcon>
  ));
}

/** A change that cuts off other steps, and waits for the user's confirmation. */
interface Cut {
  steps: LinkedStep[];
  lost: string[];
}

interface CutProps {
  cut: Cut;
  journey: Journey;
  onConfirm(): void;
  onClose(): void;
}

function CutDialog({ cut: { lost }, journey, ...actions }: CutProps) {
  const [t, common, names] = [useT(), useCommon(), useStepNames(journey)];
  const title = t("cut", { count: lost.length });
  return (
    <ConfirmDialog opened danger title={title} confirmLabel={common("delete")} {...actions}>
      <Stack gap="xs">
        <Text>{t("cut.note")}</Text>
        <List>
          {lost.map((id) => (
            <List.Item key={id}>{names.full(id)}</List.Item>
          ))}
        </List>
      </Stack>
    </ConfirmDialog>
  );
}

function Editor({ saved }: { saved?: Campaign }) {
  const [t, words, common, f] = [useT(), useCampaignT(), useCommon(), useFormat()];
  const [channels, messageText] = [useChannelOptions(), useMessageText()];
  const { journey: typed, revision, set, undo, redo } = useJourney(saved);
  const name = saved?.name ?? (typed.campaign || nameFromTitle(typed.title ?? ""));
  const journey = { ...typed, campaign: name };
  const names = useStepNames(journey);
  // `undefined`: the goal and the rules, which have no card.
  const [selected, setSelected] = useState<string | undefined>(useFragmentValue("step") ?? ENTRY);
  const [[checked, setChecked], [cut, setCut]] = [useState(false), useState<Cut>()];
  const { save, commit } = useSave(saved, revision);
  const trial = useTrial(JSON.stringify(documentOf(journey)));
  const gaps = gapsOf(journey, (to) => channels.find(({ value }) => value === to)?.kind?.content);
  // The server's error is about the journey that was sent.
  const isCurrent = JSON.stringify(save.variables) === JSON.stringify(journey);
  const failure = isCurrent ? save.error : null;
  const rejected = stepProblem(failure);

  function select(id: string | undefined, byKeyboard?: boolean) {
    trial.close();
    setSelected(id);
    if (byKeyboard) focusPanel();
  }
  function setSteps(steps: LinkedStep[], removed?: string) {
    const isLost = (id: string) => id !== removed && !steps.some((step) => step.id === id);
    const lost = journey.steps.map(({ id }) => id).filter(isLost);
    if (lost.length > 0) setCut({ steps, lost });
    else set({ steps });
  }
  function removeStep(id: string) {
    focusCard(allEdges(journey.steps).find(({ to }) => to === id)?.from ?? ENTRY);
    setSteps(remove(journey.steps, id), id);
  }
  /** Does it if nothing is missing, and otherwise shows the first gap. */
  function whenComplete(action: () => void) {
    const [card] = gaps.cards.keys();
    const isComplete = card === undefined && gaps.others.length === 0;
    setChecked(!isComplete);
    if (isComplete) action();
    else if (card !== undefined || gaps.others.includes("rules")) select(card);
  }
  function submit() {
    save.mutate(journey, { onError: (error) => select(stepProblem(error)?.id ?? selected) });
  }
  function problemOf(id: string) {
    const gap = checked && gaps.cards.get(id);
    if (gap) return t(`gap.${gap}`);
    return rejected?.id === id ? messageText(rejected.text, rejected.detail) : undefined;
  }
  function errorOf() {
    const missing = [
      ...[...gaps.cards.keys()].map(names.full),
      ...gaps.others.map((gap) => t(gap)),
    ];
    if (checked && missing.length > 0) return t("incomplete", { missing: f.list(missing) });
    if (!rejected) return failure;
    return t("rejected", { step: names.full(rejected.id), problem: problemOf(rejected.id) });
  }

  const step = journey.steps.find(({ id }) => id === selected);
  const shared = { journey: typed, set, saved, checked };
  function panel() {
    if (trial.isOpen) return <TrialPanel trial={trial} journey={journey} />;
    if (selected === undefined) return <RulesPanel {...shared} onClose={() => select(ENTRY)} />;
    if (!step) return <EntryPanel {...shared} name={name} />;
    return (
      <StepPanel
        key={step.id}
        {...{ step, journey, checked }}
        onSteps={setSteps}
        onRemove={() => removeStep(step.id)}
        onClose={() => {
          select(ENTRY);
          focusCard(step.id);
        }}
      />
    );
  }
  const hasStarted = Boolean(saved?.version);
  return (
    <Page
      fill
      readPoint={false}
      title={saved ? inOneLanguage(saved.title) || saved.name : words("new")}
      parent={{ label: words("title"), to: paths.campaigns() }}
      badges={saved && <StateBadge campaign={saved} />}
      description={hasStarted ? t("running") : undefined}
      actions={
        <>
          <UndoButtons undo={undo} redo={redo} />
          {saved && (
            <Button variant="default" component={Link} to={paths.campaign(saved.name)}>
              {common("cancel")}
            </Button>
          )}
          <Button loading={save.isPending} onClick={() => whenComplete(submit)}>
            {t(hasStarted ? "saveChanges" : "save")}
          </Button>
        </>
      }
    >
      <Workspace
        journey={journey}
        notices={
          <>
            <ErrorNotice error={errorOf()} />
            <ConsentNotice />
          </>
        }
      >
        <EditCanvas
          {...{ journey, problemOf }}
          version={saved?.version ?? 0}
          selected={trial.isOpen || selected === undefined ? undefined : (step?.id ?? ENTRY)}
          path={trial.path}
          onSelect={(id, byKeyboard) => id !== undefined && select(id, byKeyboard)}
          onSteps={setSteps}
          onDelete={removeStep}
          tools={
            <>
              <Button
                variant="default"
                size="xs"
                leftSection={<Target size={14} />}
                onClick={() => select(undefined, true)}
              >
                {t("rules")}
              </Button>
              <TrialButton onClick={() => whenComplete(trial.open)} />
            </>
          }
        />
        {panel()}
      </Workspace>
      {cut && (
        <CutDialog
          {...{ cut, journey }}
          onConfirm={() => set({ steps: cut.steps })}
          onClose={() => setCut(undefined)}
        />
      )}
      {saved && save.data && isCurrent && (
        <EditDialog
          {...{ saved, journey }}
          plan={save.data}
          onConfirm={(moves) => commit(journey, moves)}
          onClose={save.reset}
        />
      )}
    </Page>
  );
}

export default function Screen() {
  const name = useFragmentValue("edit");
  const query = useRpc(CampaignService.method.getCampaign, name ? { name } : undefined, {
    gcTime: 0,
  });
  const saved = query.data?.campaign;
  // A new journey starts with the purchase as its goal.
  const { isPending } = usePurchase();
  if (!name && isPending) return null;
  if (!name || saved) return <Editor key={saved?.name} saved={saved} />;
  return (
    <Page title={name}>
      <Loaded query={query}>{() => null}</Loaded>
    </Page>
  );
}
