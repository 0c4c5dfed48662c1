// Lifts refusals that were recorded by mistake, after listing them and asking for the reason.
import { Button, List, Stack, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { write } from "@/api";
import {
  ChannelService,
  type ConsentStatement,
} from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { useSession } from "@/api/session";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { notify } from "@/ui/notify";
import { type ChannelTitle, useStatementNames } from "./names";
import { liftedOn, sourceKey } from "./statements";
import { useT } from "./texts";

/** The server allows 500 bytes, and a Chinese character has three. */
export const REASON_LENGTH_MAX = 160;

interface Props {
  /** An empty `channel` means the bound columns. */
  request: { channel: string; addresses?: string[]; oneids?: bigint[] };
  history: readonly ConsentStatement[];
  channels: readonly ChannelTitle[];
  onLifted?(): void;
}

export function LiftButton({ request, history, channels, onLifted }: Props) {
  const t = useT();
  const { can } = useSession();
  const names = useStatementNames(history, channels);
  const [reason, setReason] = useState<string>();
  const refusals = liftedOn(history, request.channel);
  if (refusals.length === 0 || !can("deliver") || !can("manage_policy")) return null;
  async function lift() {
    const { recorded, withoutConsent } = await write(ChannelService.method.setConsent, {
      ...request,
      status: "lift_refusal",
      reason: reason?.trim(),
    });
    const done = withoutConsent > 0n ? "lift.withoutConsent" : "lift.done";
    notify(t(recorded > 0n ? done : "lift.none"));
    onLifted?.();
  }
  const describe = (one: ConsentStatement) =>
    [names.account(one), names.origin(one), t(sourceKey(one)), names.time(one)]
      .filter(Boolean)
      .join(" · ");
  return (
    <>
      <Button variant="subtle" size="compact-sm" onClick={() => setReason("")}>
        {t("lift")}
      </Button>
      {reason !== undefined && (
        <ConfirmDialog
          opened
          danger
          title={t("lift")}
          confirmLabel={t("lift")}
          disabled={!reason.trim()}
          input={reason}
          onClose={() => setReason(undefined)}
          onConfirm={lift}
        >
          <Stack gap="xs">
            <Text>{t("lift.ask")}</Text>
            <List size="sm">
              {[...new Set(refusals.map(describe))].map((line) => (
                <List.Item key={line}>{line}</List.Item>
              ))}
            </List>
            {!request.channel && <Text>{t("lift.source")}</Text>}
            <TextInput
              data-autofocus
              label={t("lift.reason")}
              maxLength={REASON_LENGTH_MAX}
              value={reason}
              onChange={({ target }) => setReason(target.value)}
            />
          </Stack>
        </ConfirmDialog>
      )}
    </>
  );
}
