// The delivery wizard: channel, content, hold-out and goal, and a dry run.

import {
  Box,
  Button,
  Checkbox,
  Group,
  MultiSelect,
  Stack,
  Stepper,
  Text,
  TextInput,
} from "@mantine/core";
import { useState } from "react";
import { call, useLoad, useRead } from "@/api";
import { listBusinessEvents, purchaseOf } from "@/api/businessEvents";
import { useTags } from "@/api/catalog";
import type { Channel, ChannelKind } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { textOf } from "@/api/people";
import { useFragment, useFragmentValue, usePeopleInUrl } from "@/app/navigation";
import { paths } from "@/app/paths";
import { ChannelPanel } from "@/features/channels/ChannelPanel";
import { FailedTestNotice } from "@/features/channels/ConnectionProblem";
import { ConsentNotice } from "@/features/consent-columns/ConsentNotice";
import { Simulated } from "@/features/deliveries/Badges";
import classes from "@/features/deliveries/Deliveries.module.css";
import { useChannel, useChannels, useKinds } from "@/features/deliveries/queries";
import {
  DEFAULT_HOLDOUT,
  DEFAULT_WINDOW,
  type DeliverySpec,
  forPurpose,
  type Goal,
  isDelivery,
  isSpan,
  purposeOf,
} from "@/features/deliveries/spec";
import { ExpressionInput } from "@/features/delivery-form/ExpressionInput";
import {
  isMeasurementComplete,
  isMessageComplete,
  onChannel,
  withoutLayers,
} from "@/features/delivery-form/edits";
import { MeasurementFields } from "@/features/delivery-form/MeasurementFields";
import { LayerInput, MessageEditor } from "@/features/delivery-form/MessageEditor";
import { Preview } from "@/features/delivery-form/Preview";
import { PurposeInput } from "@/features/delivery-form/PurposeInput";
import { SpanInput } from "@/features/delivery-form/SpanInput";
import { TopicInput } from "@/features/delivery-form/TopicInput";
import { useDraft } from "@/features/delivery-form/useDraft";
import { StaleTags } from "@/features/tags/StaleTags";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { PeopleCount } from "@/ui/PeopleCount";
import { Section } from "@/ui/Section";
import { ChannelStep } from "./ChannelStep";
import { Review } from "./Review";
import { useT } from "./texts";

const STEPS = {
  send: ["channel", "content", "measure", "review"],
  sync: ["channel", "set", "review"],
} as const;

interface PartProps {
  spec: DeliverySpec;
  set(part: Partial<DeliverySpec>): void;
  checked: boolean;
}

function SetStep({ spec, set, checked }: PartProps) {
  const t = useT();
  const f = useFormat();
  const tags = useTags().data?.tags ?? [];
  const { kind } = useChannel(spec.channel);
  return (
    <>
      <TextInput
        label={t("set")}
        description={t("set.note")}
        withAsterisk
        autoFocus
        error={checked && !spec.set?.trim() && t("set.required")}
        value={spec.set ?? ""}
        onChange={({ target }) => set({ set: target.value })}
      />
      <PurposeInput
        of="sync"
        value={spec.purpose}
        onChange={(purpose) => set(forPurpose(spec, purpose))}
      />
      {purposeOf(spec) === "marketing" && (
        <TopicInput value={spec.topic} onChange={(topic) => set({ topic })} />
      )}
      {kind?.syncsTags && (
        <MultiSelect
          label={t("set.tags")}
          description={t("set.tags.note")}
          searchable
          limit={100}
          data={tags.map((tag) => ({ value: tag.name, label: f.name(tag) }))}
          value={spec.tags ?? []}
          onChange={(chosen) =>
            set({ tags: chosen.length ? chosen : undefined, every: spec.every ?? "5m" })
          }
        />
      )}
      <Checkbox
        disabled={Boolean(spec.tags)}
        label={t("repeat")}
        description={t("repeat.note")}
        checked={spec.every !== undefined}
        onChange={({ target }) => set({ every: target.checked ? "1h" : undefined })}
      />
      {spec.every !== undefined && (
        <SpanInput label={t("every")} value={spec.every} onChange={(every) => set({ every })} />
      )}
    </>
  );
}

function Aside({ spec, set, checked }: PartProps) {
  const [t, common, { channel, title }] = [useT(), useCommon(), useChannel(spec.channel)];
  const expr = spec.audience;
  const size = useRead(
    SegmentService.method.count,
    expr ? { expression: { case: "expr", value: expr } } : undefined,
  );
  return (
    <Stack>
      <Section>
        <ExpressionInput
          label={t("audience")}
          placeholder={t("audience.none")}
          error={checked && !expr && t("audience.required")}
          value={expr}
          onChange={(audience) => set({ audience })}
        />
        {expr && (
          <Loaded query={size} height={28}>
            {({ count }) => (
              <Text fz="lg" fw={600} mt={4}>
                <PeopleCount count={count} people={{ expr }} title={t("audience")}>
                  {common("people", { count })}
                </PeopleCount>
              </Text>
            )}
          </Loaded>
        )}
      </Section>
      {channel && (channel.mode === "send" || spec.tags || channel.kind === "http_sync") && (
        <Section title={t("preview", { title })} actions={<Simulated if={channel.simulated} />}>
          <Preview spec={spec} />
        </Section>
      )}
    </Stack>
  );
}

/** Sends and syncs have different keys, and the server rejects those of the other mode. */
function withChannel(
  spec: DeliverySpec,
  channel: string,
  kind: ChannelKind | undefined,
): DeliverySpec {
  const { title, audience, set, every, tags, ...message } = spec;
  if (kind?.mode === "sync")
    return {
      title,
      audience,
      channel,
      set: set ?? title,
      purpose: spec.purpose,
      every,
      tags: kind.syncsTags ? tags : undefined,
    };
  const isMarketing = purposeOf(spec) === "marketing" && kind?.addressType !== "staff";
  const isNew = !message.content && !message.variants;
  const holdout = isNew && isMarketing ? DEFAULT_HOLDOUT : message.holdout;
  return onChannel({ ...message, title, audience, holdout }, channel, kind?.content ?? []);
}

interface Props {
  initial: DeliverySpec;
  channels: readonly Channel[];
  kinds: readonly ChannelKind[];
}

function Wizard({ initial, channels: listed, kinds }: Props) {
  const [t, common] = [useT(), useCommon()];
  const [connecting, setConnecting] = useState(false);
  // A channel that was just connected is used before the list has it.
  const [added, setAdded] = useState<Channel>();
  const isListed = !added || listed.some(({ name }) => name === added.name);
  const channels = isListed ? listed : [...listed, added];
  const [spec, setSpec] = useDraft(initial, isDelivery);
  const [asked, setAsked] = useFragment("step", "channel");
  const [checked, setChecked] = useState(false);
  function set(part: Partial<DeliverySpec>) {
    const edited = { ...spec, ...part };
    // Only marketing has a hold-out by default.
    const endsMarketing = purposeOf(spec) === "marketing" && purposeOf(edited) !== "marketing";
    if (endsMarketing && edited.holdout === DEFAULT_HOLDOUT) edited.holdout = undefined;
    setSpec(edited);
  }
  const kindOf = (channel?: Channel) => kinds.find(({ name }) => name === channel?.kind);
  const chosen = channels.find(({ name }) => name === spec.channel);
  const kind = kindOf(chosen);
  const mode = kind?.mode === "sync" ? "sync" : "send";
  const steps: readonly (typeof STEPS)[typeof mode][number][] = STEPS[mode];
  const done = {
    channel: Boolean(kind),
    content: Boolean(spec.audience) && isMessageComplete(spec, kind?.content ?? []),
    set: Boolean(spec.audience && spec.set?.trim()) && isSpan(spec.every ?? "1h"),
    measure: isMeasurementComplete(spec),
    review: false,
  };
  const reachable = steps.findIndex((each) => !done[each]);
  const index = Math.min(reachable, Math.max(0, (steps as readonly string[]).indexOf(asked)));
  const step = steps[index] ?? "channel";
  function open(next: number) {
    setChecked(next > reachable);
    setAsked(steps[Math.min(next, reachable)]);
  }
  function choose(channel: Channel) {
    setSpec(withChannel(spec, channel.name, kindOf(channel)));
    setAsked(channel.mode === "sync" ? "set" : "content");
  }
  const back = (
    <Button variant="default" onClick={() => open(index - 1)}>
      {common("back")}
    </Button>
  );
  return (
    <Box maw={1160}>
      <Stepper active={index} onStepClick={open} size="sm" iconSize={28} maw={720} mb="lg">
        {steps.map((each, position) => (
          <Stepper.Step
            key={each}
            label={t(`step.${each}`)}
            aria-current={position === index ? "step" : undefined}
          />
        ))}
      </Stepper>
      <div className={classes.columns}>
        <Section>
          {/* An edit that completes a step must not move on to a later one that was open before. */}
          <Stack onFocus={() => setAsked(step)}>
            {step === "channel" && (
              <ChannelStep
                channels={channels}
                chosen={spec.channel}
                onChoose={choose}
                onConnect={() => setConnecting(true)}
              />
            )}
            {spec.audience && (
              <StaleTags people={{ expr: spec.audience }} sending={mode === "send"} />
            )}
            {step !== "channel" && <FailedTestNotice channel={chosen} />}
            {step !== "channel" && step !== "review" && purposeOf(spec) === "marketing" && (
              <ConsentNotice />
            )}
            {step === "content" && (
              <>
                <LayerInput
                  value={spec.layer}
                  onChange={(layer) => setSpec({ ...withoutLayers(spec), layer })}
                />
                <MessageEditor
                  value={spec}
                  onChange={setSpec}
                  layer={spec.layer}
                  checked={checked}
                  autoFocus
                />
              </>
            )}
            {step === "set" && <SetStep {...{ spec, set, checked }} />}
            {step === "measure" && (
              <MeasurementFields
                value={spec}
                onChange={(part) =>
                  set("goal" in part && !part.goal ? { ...part, skip_converted: undefined } : part)
                }
                autoFocus
              />
            )}
            {step === "measure" && spec.goal && (
              <Checkbox
                label={t("skipConverted")}
                checked={spec.skip_converted ?? purposeOf(spec) === "marketing"}
                onChange={({ target }) => set({ skip_converted: target.checked })}
              />
            )}
            {step === "review" && <Review {...{ spec, mode, set, back }} />}
            {step !== "channel" && step !== "review" && (
              <Group gap="xs" justify="flex-end">
                {back}
                {step === "content" && (
                  <Button variant="default" onClick={() => open(steps.length - 1)}>
                    {t("skip")}
                  </Button>
                )}
                <Button onClick={() => open(index + 1)}>{common("next")}</Button>
              </Group>
            )}
          </Stack>
        </Section>
        <Aside {...{ spec, set, checked }} />
      </div>
      {connecting && (
        <ChannelPanel
          kinds={kinds}
          onClose={() => setConnecting(false)}
          onTested={(channel) => {
            setConnecting(false);
            setAdded(channel);
            choose(channel);
          }}
        />
      )}
    </Box>
  );
}

/** A hold-out measures nothing without a goal, so the purchase is proposed. */
async function purchaseGoal(signal: AbortSignal): Promise<Goal | undefined> {
  const purchase = purchaseOf((await call(listBusinessEvents, {}, { signal })).events);
  return purchase && { table: purchase.name, within: DEFAULT_WINDOW };
}

export default function Screen() {
  const [t, channels, kinds] = [useT(), useChannels(), useKinds()];
  const [people, title] = [usePeopleInUrl(), useFragmentValue("title")];
  const initial = useLoad(
    ["new delivery", people, title],
    async ({ signal }): Promise<DeliverySpec> => {
      const [audience, goal] = await Promise.all([
        people && textOf(people, { signal }),
        // Only a proposal: the last step warns if there is no goal.
        purchaseGoal(signal).catch(() => undefined),
      ]);
      return { title, audience, goal, channel: "" };
    },
  );
  return (
    <Page title={t("title")} parent={{ label: t("deliveries"), to: paths.deliveries() }}>
      <Loaded query={channels}>
        {({ channels }) => (
          <Loaded query={kinds}>
            {({ kinds }) => (
              <Loaded query={initial}>
                {(initial) => <Wizard {...{ initial, channels, kinds }} />}
              </Loaded>
            )}
          </Loaded>
        )}
      </Loaded>
    </Page>
  );
}
