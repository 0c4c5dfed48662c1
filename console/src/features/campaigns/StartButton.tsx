// Starts a draft campaign, after showing its audience and the launch check.
import { Button, type ButtonProps, Stack } from "@mantine/core";
import { useState } from "react";
import { useRead, write } from "@/api";
import { type Campaign, CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { SegmentService } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { LaunchChecklist, useLaunchCheck } from "@/features/deliveries/LaunchChecklist";
import { useCommon } from "@/i18n";
import { inOneLanguage } from "@/i18n/title";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Facts } from "@/ui/Facts";
import { type CampaignSpec, isTriggered } from "./spec";
import { useT } from "./texts";
import { StartWords } from "./Words";

function StartFacts({ spec: { start, audience } }: { spec: CampaignSpec }) {
  const [t, common] = [useT(), useCommon()];
  const size = useRead(
    SegmentService.method.count,
    audience && !isTriggered(start) ? { expression: { case: "expr", value: audience } } : undefined,
  ).data;
  return (
    <Facts
      items={[
        { label: t("start"), value: <StartWords start={start} /> },
        size && { label: t("audienceNow"), value: common("people", { count: size.count }) },
      ]}
    />
  );
}

export function StartButton({ campaign, ...button }: ButtonProps & { campaign: Campaign }) {
  const t = useT();
  const { name, title, json } = campaign;
  const [isAsked, setAsked] = useState(false);
  const subject = { case: "campaign", value: name } as const;
  const check = useLaunchCheck(isAsked ? subject : undefined);
  return (
    <>
      <Button {...button} onClick={() => setAsked(true)}>
        {t("action.start")}
      </Button>
      {isAsked && (
        <ConfirmDialog
          opened
          disabled={check.isFetching}
          title={`${t("action.start")} · ${inOneLanguage(title) || name}`}
          confirmLabel={t("action.start")}
          onClose={() => setAsked(false)}
          onConfirm={() => write(CampaignService.method.controlCampaign, { name, action: "start" })}
        >
          <Stack gap="sm">
            <StartFacts spec={JSON.parse(json)} />
            <LaunchChecklist subject={subject} />
            {t("ask.start")}
          </Stack>
        </ConfirmDialog>
      )}
    </>
  );
}
