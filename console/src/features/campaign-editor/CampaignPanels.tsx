// The panels for the whole campaign: its name and entry, and its goal and rules.
import {
  Checkbox,
  Divider,
  Fieldset,
  NumberInput,
  SimpleGrid,
  Stack,
  Text,
  TextInput,
} from "@mantine/core";
import type { ReactNode } from "react";
import type { Campaign } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { StepIcon } from "@/features/campaigns/canvas/Faces";
import { Panel } from "@/features/campaigns/canvas/Workspace";
import type { Journey } from "@/features/campaigns/graph";
import { isTriggered } from "@/features/campaigns/spec";
import { ExpressionInput } from "@/features/delivery-form/ExpressionInput";
import { MeasurementFields } from "@/features/delivery-form/MeasurementFields";
import { LayerInput } from "@/features/delivery-form/MessageEditor";
import { SpanInput } from "@/features/delivery-form/SpanInput";
import { isName } from "@/features/tag-builder/names";
import { useCommon } from "@/i18n";
import { withLayer } from "./edits";
import { StartFields } from "./forms/StartFields";
import { useT } from "./texts";

interface Props {
  journey: Journey;
  set(part: Partial<Journey>): void;
  saved?: Campaign;
  checked: boolean;
}

/** Fields that cannot change once the campaign has started. */
function Fixed({ saved, children }: { saved?: Campaign; children: ReactNode }) {
  const [t, isFixed] = [useT(), Boolean(saved?.version)];
  return (
    <Fieldset variant="unstyled" disabled={isFixed} miw={0} m={0}>
      <Stack>
        {isFixed && (
          <Text size="xs" c="dimmed">
            {t("fixed")}
          </Text>
        )}
        {children}
      </Stack>
    </Fieldset>
  );
}

/** `name` is the ID under which the campaign will be saved. */
export function EntryPanel({ journey, set, saved, checked, name }: Props & { name: string }) {
  const [t, common] = [useT(), useCommon()];
  const triggered = isTriggered(journey.start);
  return (
    <Panel icon={<StepIcon look="entry" />} title={t("entry")}>
      <SimpleGrid cols={2} spacing="xs">
        <TextInput
          label={common("name")}
          autoFocus={!saved && !journey.title}
          error={checked && !name && t("required")}
          value={journey.title ?? ""}
          onChange={({ target }) => set({ title: target.value })}
        />
        <TextInput
          label={t("id")}
          disabled={Boolean(saved)}
          placeholder={name}
          error={name !== "" && !isName(name) && t("id.rule")}
          value={journey.campaign}
          onChange={({ target }) => set({ campaign: target.value.trim().toLowerCase() })}
        />
      </SimpleGrid>
      <Fixed saved={saved}>
        <StartFields value={journey.start} onChange={(start) => set({ start })} checked={checked} />
      </Fixed>
      <ExpressionInput
        label={t(triggered ? "filter" : "audience")}
        placeholder={t(triggered ? "if.none" : "notSet")}
        error={checked && !triggered && !journey.audience && t("required")}
        value={journey.audience}
        onChange={(audience) => set({ audience })}
      />
    </Panel>
  );
}

export function RulesPanel({ journey, set, saved, onClose }: Props & { onClose(): void }) {
  const t = useT();
  const { reentry = "never" } = journey;
  return (
    <Panel title={t("rules")} onClose={onClose}>
      <Fixed saved={saved}>
        <MeasurementFields value={journey} onChange={set} />
        <LayerInput value={journey.layer} onChange={(layer) => set(withLayer(journey, layer))} />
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
      </Fixed>
      <Divider />
      <ExpressionInput
        label={t("exit")}
        description={t("exit.note")}
        placeholder={t("notSet")}
        value={journey.exit}
        onChange={(exit) => set({ exit })}
      />
      <NumberInput
        label={t("confirmAbove")}
        description={t("confirmAbove.note")}
        placeholder={t("confirmAbove.auto")}
        styles={{ wrapper: { width: 160 } }}
        allowNegative={false}
        allowDecimal={false}
        value={journey.confirm_above ?? ""}
        onChange={(limit) => set({ confirm_above: limit === "" ? undefined : Number(limit) })}
      />
    </Panel>
  );
}
