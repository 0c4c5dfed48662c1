// The last step: the launch summary, the send time, and the button that starts the delivery.

import { Button, Group, Stack, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { newId, useRpc, write } from "@/api";
import { DeliveryService } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import {
  type CheckLaunchResponse,
  LaunchService,
} from "@/api/gen/tagma/delivery/v1/launch_service_pb";
import { go } from "@/app/navigation";
import { paths } from "@/app/paths";
import { LaunchSummary } from "@/features/deliveries/LaunchSummary";
import { GoalWords } from "@/features/deliveries/MessageView";
import type { DeliverySpec } from "@/features/deliveries/spec";
import { ExpiryInput } from "@/features/delivery-form/ExpiryInput";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { Warnings } from "@/ui/Warnings";
import { Confirmation } from "./Confirmation";
import { SendTime } from "./SendTime";
import { useT } from "./texts";

const UNCONFIRMED = "tagma.unconfirmedDelivery";

/** Until a request is confirmed, the same delivery keeps its ID, even across a reload. */
async function create(json: string, maxAudience: bigint) {
  const earlier: { json: string; requestId: string } | null = JSON.parse(
    sessionStorage.getItem(UNCONFIRMED) ?? "null",
  );
  const request = earlier?.json === json ? earlier : { json, requestId: newId() };
  sessionStorage.setItem(UNCONFIRMED, JSON.stringify(request));
  const { delivery } = await write(DeliveryService.method.createDelivery, {
    ...request,
    maxAudience,
  });
  sessionStorage.removeItem(UNCONFIRMED);
  return delivery;
}

interface Props {
  spec: DeliverySpec;
  mode: "send" | "sync";
  set(part: Partial<DeliverySpec>): void;
  back: ReactNode;
}

export function Review({ spec, mode, set, back }: Props) {
  const t = useT();
  const [confirming, setConfirming] = useState<CheckLaunchResponse>();
  const start = useMutation({
    mutationFn: (maxAudience: bigint) => create(JSON.stringify(spec), maxAudience),
    onSuccess: (delivery) => delivery && go(paths.delivery(delivery.id), { replace: true }),
  });
  const value = JSON.stringify({ ...spec, title: undefined, send_at: spec.send_at || undefined });
  const summary = useRpc(
    LaunchService.method.checkLaunch,
    { subject: { case: "deliveryJson", value }, withActions: true },
    // Starting refreshes every query, but a dry run of a large audience is expensive.
    { gcTime: 0, enabled: !start.isPending && !start.isSuccess },
  );
  const current = summary.isSuccess && !summary.isPlaceholderData ? summary.data : undefined;
  const plan = current?.actions[0]?.plan;
  const count = plan?.recipients;
  const suggestions = plan && {
    warnings: plan.suggestions,
    warningDetails: plan.suggestionDetails,
  };
  return (
    <Stack>
      <Loaded query={summary} height={200}>
        {(response) => <LaunchSummary summary={response} audience={spec.audience} />}
      </Loaded>
      {spec.goal && <Facts items={[{ label: t("goal"), value: <GoalWords goal={spec.goal} /> }]} />}
      <TextInput
        label={t("name")}
        value={spec.title ?? ""}
        onChange={({ target }) => set({ title: target.value })}
      />
      {mode === "send" && (
        <SendTime value={spec.send_at} onChange={(time) => set({ send_at: time })} />
      )}
      {mode === "send" && (
        <ExpiryInput value={spec.expires} onChange={(expires) => set({ expires })} />
      )}
      {suggestions && <Warnings of={suggestions} />}
      {!confirming && <ErrorNotice error={start.error} />}
      <Group gap="xs" justify="flex-end">
        {back}
        <Button
          // A sync of nobody is useful: people can enter later.
          disabled={!plan || (count === 0n && mode === "send") || spec.send_at === ""}
          loading={start.isPending || start.isSuccess}
          onClick={() => (mode === "send" ? setConfirming(current) : start.mutate(0n))}
        >
          {mode === "send" && count !== undefined
            ? t(spec.holdout ? "start.about" : "start.count", { count })
            : t(`start.${mode}`)}
        </Button>
      </Group>
      {confirming && (
        <Confirmation
          spec={spec}
          summary={confirming}
          onConfirm={start.mutateAsync}
          onClose={() => setConfirming(undefined)}
        />
      )}
    </Stack>
  );
}
