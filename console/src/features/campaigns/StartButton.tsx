// Starts a draft campaign, after showing its launch summary.
import { Button, type ButtonProps, Stack } from "@mantine/core";
import { useState } from "react";
import { useRpc, write } from "@/api";
import { type Campaign, CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { LaunchService } from "@/api/gen/tagma/delivery/v1/launch_service_pb";
import { useSession } from "@/api/session";
import { LaunchSummary } from "@/features/deliveries/LaunchSummary";
import { inOneLanguage } from "@/i18n/title";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import type { CampaignSpec } from "./spec";
import { useT } from "./texts";
import { StartWords } from "./Words";

export function StartButton({ campaign, ...button }: ButtonProps & { campaign: Campaign }) {
  const t = useT();
  const { name, title, json } = campaign;
  const [isAsked, setAsked] = useState(false);
  const subject = { case: "campaign", value: name } as const;
  const mayCount = useSession().can("count");
  const request = isAsked && mayCount ? { subject, withActions: true } : undefined;
  const summary = useRpc(LaunchService.method.checkLaunch, request, { gcTime: 0 });
  const { start }: CampaignSpec = JSON.parse(json);
  return (
    <>
      <Button {...button} onClick={() => setAsked(true)}>
        {t("action.start")}
      </Button>
      {isAsked && (
        <ConfirmDialog
          opened
          disabled={summary.isFetching || Boolean(summary.data?.errors.length)}
          title={`${t("action.start")} · ${inOneLanguage(title) || name}`}
          confirmLabel={t("action.start")}
          onClose={() => setAsked(false)}
          onConfirm={() => write(CampaignService.method.controlCampaign, { name, action: "start" })}
        >
          <Stack gap="sm">
            <Facts items={[{ label: t("start"), value: <StartWords start={start} /> }]} />
            {mayCount && (
              <Loaded query={summary} height={96}>
                {(response) => <LaunchSummary summary={response} />}
              </Loaded>
            )}
            {t("ask.start")}
          </Stack>
        </ConfirmDialog>
      )}
    </>
  );
}
