// The delivery policy: frequency caps across channels, and the approval of large sends.
import { Button, Checkbox, Fieldset, MultiSelect, NumberInput, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useRpc, useWrite } from "@/api";
import {
  type DeliveryPolicy,
  DeliveryPolicyService,
} from "@/api/gen/tagma/delivery/v1/delivery_policy_service_pb";
import { useSession } from "@/api/session";
import { ConsentColumns } from "@/features/consent-columns/ConsentColumns";
import { useChannelOptions } from "@/features/deliveries/queries";
import { isSpan } from "@/features/deliveries/spec";
import { useCommon } from "@/i18n";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { notify } from "@/ui/notify";
import { Page } from "@/ui/Page";
import { Section } from "@/ui/Section";
import { ChannelTabs } from "./ChannelTabs";
import { Limits, WHOLE } from "./RuleFields";
import { useT } from "./texts";

interface Policy {
  caps: { messages: number; per: string }[];
  exempt_channels: string[];
  /** A string while the field is empty. */
  approve_above?: number | string;
  strict?: boolean;
}

const FIRST_APPROVAL_LIMIT = 10_000;

const parse = (json: string): Policy => ({ caps: [], exempt_channels: [], ...JSON.parse(json) });

interface PartProps {
  policy: Policy;
  set(part: Partial<Policy>): void;
}

function Caps({ policy, set }: PartProps) {
  const t = useT();
  const sending = useChannelOptions().filter(
    ({ mode, kind }) => mode === "send" && kind?.addressType !== "staff",
  );
  const deleted = policy.exempt_channels.filter((name) => !sending.some((o) => o.value === name));
  return (
    <Section title={t("policy.caps")} description={t("policy.caps.note")}>
      <Stack>
        <Limits
          name="sharedCaps"
          limits={policy.caps.map(({ messages, per }) => ({ amount: messages, per }))}
          onChange={(limits) =>
            set({ caps: limits.map(({ amount, per }) => ({ messages: amount, per })) })
          }
        />
        {policy.caps.length > 0 && (
          <MultiSelect
            label={t("policy.exempt")}
            description={t("policy.exempt.note")}
            data={[...sending.map(({ value, label }) => ({ value, label })), ...deleted]}
            value={policy.exempt_channels}
            onChange={(names) => set({ exempt_channels: names })}
          />
        )}
      </Stack>
    </Section>
  );
}

function Approval({ policy: { approve_above: limit }, set }: PartProps) {
  const [t, { authenticated }] = [useT(), useSession()];
  return (
    <Section title={t("policy.approval")}>
      <Stack gap="xs">
        <Checkbox
          label={t("policy.approval.on")}
          description={t(authenticated ? "policy.approval.note" : "policy.approval.noAuth")}
          checked={limit !== undefined}
          disabled={!authenticated && limit === undefined}
          onChange={({ target }) =>
            set({ approve_above: target.checked ? FIRST_APPROVAL_LIMIT : undefined })
          }
        />
        {limit !== undefined && (
          <NumberInput
            {...WHOLE}
            min={0}
            ml={32}
            thousandSeparator
            styles={{ wrapper: { width: 128 } }}
            label={t("policy.approval.limit")}
            description={t("policy.approval.limit.note")}
            value={limit}
            error={typeof limit !== "number"}
            onChange={(next) => set({ approve_above: next })}
          />
        )}
      </Stack>
    </Section>
  );
}

function Form({ stored: { json, revision } }: { stored: DeliveryPolicy }) {
  const [t, common, { can }] = [useT(), useCommon(), useSession()];
  const [policy, setPolicy] = useState(() => parse(json));
  const save = useWrite(DeliveryPolicyService.method.setDeliveryPolicy);
  const set = (part: Partial<Policy>) => setPolicy({ ...policy, ...part });
  const isValid =
    policy.caps.every(({ messages, per }) => messages > 0 && isSpan(per)) &&
    typeof policy.approve_above !== "string";
  const edited = JSON.stringify(policy);
  async function submit() {
    await save.mutateAsync({ json: edited, revision });
    notify(t("policy.saved"));
  }
  return (
    <Fieldset m={0} variant="unstyled" disabled={!can("manage_policy")} maw={800}>
      <Stack>
        <Caps {...{ policy, set }} />
        <Approval {...{ policy, set }} />
        <Section title={t("policy.check")}>
          <Checkbox
            label={t("policy.strict")}
            checked={policy.strict ?? false}
            onChange={({ target }) => set({ strict: target.checked || undefined })}
          />
        </Section>
        <ErrorNotice error={save.error} />
        {can("manage_policy") ? (
          <Button
            style={{ alignSelf: "flex-start" }}
            disabled={!isValid || edited === JSON.stringify(parse(json))}
            loading={save.isPending}
            onClick={() => submit().catch(() => undefined)}
          >
            {common("save")}
          </Button>
        ) : (
          <Text c="dimmed">{t("policy.readOnly")}</Text>
        )}
      </Stack>
    </Fieldset>
  );
}

export default function SendingRules() {
  const t = useT();
  const query = useRpc(DeliveryPolicyService.method.getDeliveryPolicy, {}, { staleTime: 0 });
  return (
    <Page title={t("title")} readPoint={false} tabs={<ChannelTabs value="sendingRules" />}>
      <Loaded query={query}>
        {({ policy }) => policy && <Form key={policy.revision} stored={policy} />}
      </Loaded>
      <Stack maw={800} mt="xl">
        <ConsentColumns />
      </Stack>
    </Page>
  );
}
