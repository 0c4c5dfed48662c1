// Says what saving will do to a campaign that is running, before it is saved.
import { Checkbox, Stack, Text } from "@mantine/core";
import { useState } from "react";
import type {
  Campaign,
  SaveCampaignResponse,
} from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { type Journey, linked } from "@/features/campaigns/graph";
import { useStepNames } from "@/features/campaigns/stepNames";
import { useT as useCampaignT } from "@/features/campaigns/texts";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Facts } from "@/ui/Facts";
import { Warnings } from "@/ui/Warnings";
import { useT } from "./texts";

interface Props {
  saved: Campaign;
  journey: Journey;
  /** The response to a dry run. */
  plan: SaveCampaignResponse;
  /** `moves`: the people of earlier versions continue in the new one. */
  onConfirm(moves: boolean): unknown;
  onClose(): void;
}

export function EditDialog({ saved, journey, plan, onConfirm, onClose }: Props) {
  const [t, f] = [useT(), useFormat()];
  const words = useCampaignT();
  const [before, after] = [useStepNames(linked(JSON.parse(saved.json))), useStepNames(journey)];
  const { effect, version, peopleInEarlierVersions = 0n, movablePeople = 0n } = plan.edit ?? {};
  const [moves, setMoves] = useState(false);
  const count = peopleInEarlierVersions - (moves ? movablePeople : 0n);
  const awaitsApproval = plan.warningDetails.some(({ id }) => id === "edit_needs_approval");
  const offersMove = effect === "new_version" && movablePeople > 0n && !awaitsApproval;
  const withdrawn = (plan.edit?.withdrawnSteps ?? []).map(before.full);
  const { changedSteps = [], addedSteps = [], removedSteps = [] } = plan.edit ?? {};
  const lists = [
    { label: t("edit.changed"), value: f.list(changedSteps.map(after.full)) },
    { label: t("edit.added"), value: f.list(addedSteps.map(after.full)) },
    { label: t("edit.removed"), value: f.list(removedSteps.map(before.full)) },
  ].filter(({ value }) => value);
  return (
    <ConfirmDialog
      opened
      title={effect === "new_version" ? t("edit.version", { version }) : t("edit.content")}
      confirmLabel={t("saveChanges")}
      onConfirm={() => onConfirm(moves)}
      onClose={onClose}
    >
      <Stack gap="sm">
        {effect === "new_version" ? (
          <Text>
            {t("edit.versionNote", { version })} {count > 0n && t("edit.earlier", { count })}
          </Text>
        ) : (
          <Text>{t("edit.contentNote")}</Text>
        )}
        {lists.length > 0 && <Facts items={lists} />}
        {changedSteps.length > 0 && <Text c="dimmed">{t("edit.textsNote")}</Text>}
        {withdrawn.length > 0 && (
          <Text c="dimmed">{t("edit.withdrawn", { steps: f.list(withdrawn) })}</Text>
        )}
        {offersMove && (
          <Checkbox
            label={t("edit.move", { count: movablePeople, version })}
            description={words("move.note")}
            checked={moves}
            onChange={({ target }) => setMoves(target.checked)}
          />
        )}
        <Warnings of={plan} />
      </Stack>
    </ConfirmDialog>
  );
}
