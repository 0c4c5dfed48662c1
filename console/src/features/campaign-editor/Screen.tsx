// The editor of a draft campaign: who enters and when, the steps, and how the effect is measured.
import {
  Button,
  Checkbox,
  Group,
  NumberInput,
  SimpleGrid,
  Stack,
  Text,
  TextInput,
} from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Plus } from "lucide-react";
import { useState } from "react";
import { useRpc, write } from "@/api";
import { type Campaign, CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { go, useFragment, useFragmentValue } from "@/app/navigation";
import { paths } from "@/app/paths";
import { type CampaignSpec, isCampaign, STEP_KINDS, startKind } from "@/features/campaigns/spec";
import { useT as useCampaignT } from "@/features/campaigns/texts";
import classes from "@/features/deliveries/Deliveries.module.css";
import { useChannelOptions } from "@/features/deliveries/queries";
import { DEFAULT_HOLDOUT } from "@/features/deliveries/spec";
import { ConsentNotice } from "@/features/delivery-form/ConsentNotice";
import { mediumOf } from "@/features/delivery-form/consent";
import { ExpressionInput } from "@/features/delivery-form/ExpressionInput";
import { MeasurementFields } from "@/features/delivery-form/MeasurementFields";
import { LayerInput } from "@/features/delivery-form/MessageEditor";
import { SpanInput } from "@/features/delivery-form/SpanInput";
import { useDraft } from "@/features/delivery-form/useDraft";
import { isName, nameFromTitle } from "@/features/tag-builder/names";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { gapsOf, NEW_STEPS, withLayer } from "./edits";
import { StartFields } from "./StartFields";
import { StepCard } from "./StepCard";
import { standingSegment } from "./standing";
import { useT } from "./texts";

const NEW_CAMPAIGN: CampaignSpec = {
  campaign: "",
  start: { once: true },
  holdout: DEFAULT_HOLDOUT,
  steps: [NEW_STEPS.send],
};

interface PartProps {
  spec: CampaignSpec;
  set(part: Partial<CampaignSpec>): void;
  checked: boolean;
}

function StepList({ spec, set, checked }: PartProps) {
  const [t, names] = [useT(), useCampaignT()];
  const { steps } = spec;
  return (
    <>
      {steps.map((step, index) => (
        <StepCard
          key={index}
          {...{ spec, checked, index }}
          value={step}
          onChange={(next) => set({ steps: steps.with(index, next) })}
          onMove={(to) => set({ steps: steps.toSpliced(index, 1).toSpliced(to, 0, step) })}
          onRemove={() => set({ steps: steps.toSpliced(index, 1) })}
        />
      ))}
      <Group gap="xs" role="group" aria-label={t("step.add")}>
        <Text c="dimmed">{t("step.add")}</Text>
        {STEP_KINDS.map((kind) => (
          <Button
            key={kind}
            variant="default"
            leftSection={<Plus size={16} />}
            onClick={() => set({ steps: [...steps, NEW_STEPS[kind]] })}
          >
            {names(`step.${kind}`)}
          </Button>
        ))}
      </Group>
    </>
  );
}

function Rules({ spec, set }: PartProps) {
  const t = useT();
  const { reentry = "never" } = spec;
  return (
    <Stack>
      <ExpressionInput
        label={t("exit")}
        description={t("exit.note")}
        placeholder={t("notSet")}
        value={spec.exit}
        onChange={(exit) => set({ exit })}
      />
      <Checkbox
        label={t("reentry")}
        checked={reentry !== "never"}
        onChange={({ target }) => set({ reentry: target.checked ? "30d" : undefined })}
      />
      {reentry !== "never" && (
        <SpanInput
          label={t("reentry.after")}
          value={reentry}
          onChange={(span) => set({ reentry: span })}
        />
      )}
      <NumberInput
        label={t("confirmAbove")}
        description={t("confirmAbove.note")}
        placeholder={t("confirmAbove.auto")}
        styles={{ wrapper: { width: 160 } }}
        allowNegative={false}
        allowDecimal={false}
        value={spec.confirm_above ?? ""}
        onChange={(limit) => set({ confirm_above: limit === "" ? undefined : Number(limit) })}
      />
    </Stack>
  );
}

function Editor({ saved }: { saved?: Campaign }) {
  const [t, names, common, f, channels] = [
    useT(),
    useCampaignT(),
    useCommon(),
    useFormat(),
    useChannelOptions(),
  ];
  const [typed, setTyped] = useDraft<CampaignSpec>(
    saved ? JSON.parse(saved.json) : NEW_CAMPAIGN,
    isCampaign,
  );
  // A draft keeps the revision that it began with, so that it cannot overwrite a newer change.
  const [revision, setRevision] = useFragment("revision");
  const [checked, setChecked] = useState(false);
  const save = useMutation({
    async mutationFn({ spec, revision }: { spec: CampaignSpec; revision?: bigint }) {
      const { enters } = spec.start;
      const start = enters ? { enters: await standingSegment(enters) } : spec.start;
      const json = JSON.stringify({ ...spec, start });
      await write(CampaignService.method.saveCampaign, { json, revision });
    },
  });
  function set(part: Partial<CampaignSpec>) {
    if (saved && !revision) setRevision(String(saved.revision));
    setTyped({ ...typed, ...part });
  }
  const spec = {
    ...typed,
    campaign: saved?.name ?? (typed.campaign || nameFromTitle(typed.title ?? "")),
  };
  const gaps = gapsOf(spec, (name) => channels.find(({ value }) => value === name)?.kind?.content);
  const missing = f.list(
    gaps.map((gap) => (typeof gap === "number" ? t("step", { number: gap }) : t(`gap.${gap}`))),
  );
  function submit() {
    setChecked(true);
    if (gaps.length > 0) return;
    const request = {
      spec,
      revision: saved && (/^\d+$/.test(revision) ? BigInt(revision) : saved.revision),
    };
    save.mutate(request, { onSuccess: () => go(paths.campaign(spec.campaign), { replace: true }) });
  }
  const triggered = startKind(spec.start) === "enters";
  // An alert goes to staff. For a task, staff choose the medium.
  const media = spec.steps.flatMap(({ send, task }) => {
    if (task) return [undefined];
    return [send, send?.fallback].flatMap((message) =>
      message ? [mediumOf(channels.find(({ value }) => value === message.channel)?.kind)] : [],
    );
  });
  const error = checked && missing ? t("incomplete", { missing }) : save.error;
  return (
    <Page
      title={saved ? saved.title || saved.name : names("new")}
      parent={{ label: names("title"), to: paths.campaigns() }}
      description={error ? <ErrorNotice error={error} /> : undefined}
      actions={
        <Button loading={save.isPending} onClick={submit}>
          {t("save")}
        </Button>
      }
    >
      <div className={classes.columns} style={{ maxWidth: 1160 }}>
        <Stack>
          <Section>
            <Stack>
              <SimpleGrid cols={2}>
                <TextInput
                  label={common("name")}
                  autoFocus={!saved}
                  error={checked && !spec.campaign && t("required")}
                  value={typed.title ?? ""}
                  onChange={({ target }) => set({ title: target.value })}
                />
                <TextInput
                  label={t("id")}
                  disabled={Boolean(saved)}
                  placeholder={spec.campaign}
                  error={spec.campaign !== "" && !isName(spec.campaign) && t("id.rule")}
                  value={typed.campaign}
                  onChange={({ target }) => set({ campaign: target.value.trim().toLowerCase() })}
                />
              </SimpleGrid>
              <StartFields
                value={spec.start}
                onChange={(start) => set({ start })}
                checked={checked}
              />
              <ExpressionInput
                label={t(triggered ? "filter" : "audience")}
                placeholder={t(triggered ? "if.none" : "notSet")}
                error={checked && gaps.includes("audience") && t("required")}
                value={spec.audience}
                onChange={(audience) => set({ audience })}
              />
              {(triggered || spec.audience) && (
                <ConsentNotice
                  audience={spec.audience}
                  media={media}
                  onChange={(audience) => set({ audience })}
                />
              )}
            </Stack>
          </Section>
          <StepList {...{ spec, set, checked }} />
        </Stack>
        <Stack>
          <Section>
            <Stack>
              <MeasurementFields value={spec} onChange={set} />
              <LayerInput value={spec.layer} onChange={(layer) => set(withLayer(typed, layer))} />
            </Stack>
          </Section>
          <Section>
            <Rules {...{ spec, set, checked }} />
          </Section>
        </Stack>
      </div>
    </Page>
  );
}

export default function Screen() {
  const name = useFragmentValue("edit");
  const query = useRpc(CampaignService.method.getCampaign, name ? { name } : undefined, {
    gcTime: 0,
  });
  const saved = query.data?.campaign;
  if (!name || saved) return <Editor key={saved?.name} saved={saved} />;
  return (
    <Page title={name}>
      <Loaded query={query}>{() => null}</Loaded>
    </Page>
  );
}
