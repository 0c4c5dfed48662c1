// Offers to move the people of earlier versions to the current one.
import { Button, Text } from "@mantine/core";
import { useState } from "react";
import { write } from "@/api";
import { type Campaign, CampaignService } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { useT } from "./texts";

export function MoveButton({ campaign }: { campaign: Campaign }) {
  const t = useT();
  const [asked, setAsked] = useState(false);
  const { name, state, version, isMoving, movablePeople: count } = campaign;
  if (isMoving)
    return (
      <Text c="dimmed">{t(state === "paused" ? "move.paused" : "move.pending", { version })}</Text>
    );
  if (count === 0n) return null;
  const title = t("move", { count, version });
  return (
    <>
      <Button variant="default" onClick={() => setAsked(true)}>
        {title}
      </Button>
      <ConfirmDialog
        opened={asked}
        title={title}
        confirmLabel={t("move.confirm")}
        onClose={() => setAsked(false)}
        onConfirm={() => write(CampaignService.method.controlCampaign, { name, action: "move" })}
      >
        {t("move.note")}
      </ConfirmDialog>
    </>
  );
}
