// The question before a send starts: who gets what, when, and at what cost.
import { Stack, Text } from "@mantine/core";
import type { PlanDeliveryResponse } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { ExpressionWords } from "@/conditions";
import { CouponNeeds } from "@/features/coupons/CouponNeeds";
import { LaunchChecklist, useLaunchCheck } from "@/features/deliveries/LaunchChecklist";
import { useChannel } from "@/features/deliveries/queries";
import type { DeliverySpec } from "@/features/deliveries/spec";
import { withHeadroom } from "@/features/deliveries/status";
import { useWords } from "@/features/deliveries/words";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Facts } from "@/ui/Facts";
import { zoneOffset } from "@/ui/zoneLabel";
import { useT } from "./texts";

interface Props {
  spec: DeliverySpec;
  plan: PlanDeliveryResponse;
  onConfirm(maxAudience: bigint): unknown;
  onClose(): void;
}

export function Confirmation({ spec, plan, onConfirm, onClose }: Props) {
  const [t, f, words, channel] = [useT(), useFormat(), useWords(), useChannel(spec.channel)];
  const { sendUnixUs, cost, needsApproval } = plan;
  const [maximum, isLater] = [withHeadroom(plan.audience), sendUnixUs !== undefined];
  const subject = { case: "deliveryJson", value: JSON.stringify(spec) } as const;
  const check = useLaunchCheck(subject);
  return (
    <ConfirmDialog
      disabled={check.isFetching}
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
            { label: t("confirm.recipients"), value: f.number(plan.recipients) },
            { label: t("confirm.channel"), value: channel.title },
            {
              label: t("time"),
              value: isLater
                ? `${f.time(sendUnixUs)} ${zoneOffset(f.zone)}`
                : t(needsApproval ? "time.approved" : "time.now"),
            },
            cost !== undefined && { label: t("cost"), value: words.cost(cost) },
          ]}
        />
        <LaunchChecklist subject={subject} />
        <CouponNeeds needs={plan.coupons} />
        <Text size="xs" c="dimmed">
          {t(plan.simulated ? "confirm.simulated" : "confirm.final")}{" "}
          {t("confirm.maximum", { maximum: f.number(maximum) })}
        </Text>
      </Stack>
    </ConfirmDialog>
  );
}
