// The last step: the dry run, and the button that starts the delivery.
import { Button, Group, Stack, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { newId, useRpc, write } from "@/api";
import { DeliveryService } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { go } from "@/app/navigation";
import { paths } from "@/app/paths";
import { Problem } from "@/features/deliveries/Badges";
import { GoalWords } from "@/features/deliveries/MessageView";
import type { DeliverySpec } from "@/features/deliveries/spec";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { DryRun } from "./DryRun";
import { useT } from "./texts";

const UNCONFIRMED = "tagma.unconfirmedDelivery";

/** Until a request is confirmed, the same delivery keeps its ID, even across a reload. */
async function create(json: string) {
  const earlier: { json: string; requestId: string } | null = JSON.parse(
    sessionStorage.getItem(UNCONFIRMED) ?? "null",
  );
  const request = earlier?.json === json ? earlier : { json, requestId: newId() };
  sessionStorage.setItem(UNCONFIRMED, JSON.stringify(request));
  const { delivery } = await write(DeliveryService.method.createDelivery, request);
  sessionStorage.removeItem(UNCONFIRMED);
  return delivery;
}

interface Props {
  spec: DeliverySpec;
  mode: "send" | "sync";
  onTitle(title: string): void;
  back: ReactNode;
}

export function Review({ spec, mode, onTitle, back }: Props) {
  const t = useT();
  const start = useMutation({ mutationFn: create });
  const plan = useRpc(
    DeliveryService.method.planDelivery,
    { json: JSON.stringify({ ...spec, title: undefined }) },
    // Starting refreshes every query, but a dry run of a large audience is expensive.
    { gcTime: 0, enabled: !start.isPending && !start.isSuccess },
  );
  const count = plan.isSuccess && !plan.isPlaceholderData ? plan.data.recipients : undefined;
  return (
    <Stack>
      <Loaded query={plan} height={200}>
        {(response) => <DryRun plan={response} audience={spec.audience ?? ""} mode={mode} />}
      </Loaded>
      {spec.goal && <Facts items={[{ label: t("goal"), value: <GoalWords goal={spec.goal} /> }]} />}
      <Problem text={Boolean(spec.holdout) && !spec.goal && t("noGoal")} />
      <TextInput
        label={t("name")}
        value={spec.title ?? ""}
        onChange={({ target }) => onTitle(target.value)}
      />
      <ErrorNotice error={start.error} />
      <Group gap="xs" justify="flex-end">
        {back}
        <Button
          // A sync of nobody is useful: people can enter later.
          disabled={count === undefined || (count === 0n && mode === "send")}
          loading={start.isPending || start.isSuccess}
          onClick={() =>
            start.mutate(JSON.stringify(spec), {
              onSuccess: (delivery) =>
                delivery && go(paths.delivery(delivery.id), { replace: true }),
            })
          }
        >
          {mode === "send" && count !== undefined
            ? t(spec.holdout ? "start.about" : "start.count", { count })
            : t(`start.${mode}`)}
        </Button>
      </Group>
    </Stack>
  );
}
