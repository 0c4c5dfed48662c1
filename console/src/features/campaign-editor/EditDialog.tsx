// Says what saving will do to a campaign that is running, before it is saved.
import { Stack, Text } from "@mantine/core";
import type {
  Campaign,
  SaveCampaignResponse,
} from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { type Journey, linked } from "@/features/campaigns/graph";
import { useStepNames } from "@/features/campaigns/stepNames";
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
  onConfirm(): unknown;
  onClose(): void;
}

export function EditDialog({ saved, journey, plan, onConfirm, onClose }: Props) {
  const [t, f] = [useT(), useFormat()];
  const [before, after] = [useStepNames(linked(JSON.parse(saved.json))), useStepNames(journey)];
  const { effect, version, peopleInEarlierVersions: count = 0n } = plan.edit ?? {};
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
      {...{ onConfirm, onClose }}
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
        <Warnings of={plan} />
      </Stack>
    </ConfirmDialog>
  );
}
