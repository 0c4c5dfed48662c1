// The question before a send starts: who gets what, when, and at what cost.
import { Stack, Text } from "@mantine/core";
import type { CheckLaunchResponse } from "@/api/gen/tagma/delivery/v1/launch_service_pb";
import { ExpressionWords } from "@/conditions";
import { LaunchSummary } from "@/features/deliveries/LaunchSummary";
import type { DeliverySpec } from "@/features/deliveries/spec";
import { withHeadroom } from "@/features/deliveries/status";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Facts } from "@/ui/Facts";
import { zoneOffset } from "@/ui/zoneLabel";
import { useT } from "./texts";

interface Props {
  spec: DeliverySpec;
  summary: CheckLaunchResponse;
  onConfirm(maxAudience: bigint): unknown;
  onClose(): void;
}

export function Confirmation({ spec, summary, onConfirm, onClose }: Props) {
  const t = useT();
  const f = useFormat();
  const plan = summary.actions[0]?.plan;
  if (!plan) return null;
  const { sendUnixUs, needsApproval } = plan;
  const maximum = withHeadroom(plan.audience);
  const isLater = sendUnixUs !== undefined;
  return (
    <ConfirmDialog
      opened
      title={t("confirm")}
      confirmLabel={t(`confirm.${needsApproval ? "request" : isLater ? "schedule" : "now"}`)}
      onClose={onClose}
      onConfirm={() => onConfirm(maximum)}
    >
      <Stack>
        <Facts
          items={[
            { label: t("audience"), value: <ExpressionWords text={spec.audience} /> },
            {
              label: t("time"),
              value: isLater
                ? `${f.time(sendUnixUs)} ${zoneOffset(f.zone)}`
                : t(needsApproval ? "time.approved" : "time.now"),
            },
          ]}
        />
        <LaunchSummary summary={summary} />
        <Text size="xs" c="dimmed">
          {t(plan.simulated ? "confirm.simulated" : "confirm.final")}{" "}
          {t("confirm.maximum", { maximum: f.number(maximum) })}
        </Text>
      </Stack>
    </ConfirmDialog>
  );
}
