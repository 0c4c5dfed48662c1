// The totals of a campaign, and the rules that apply to all its steps.
import type { Campaign } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { ExpressionWords } from "@/conditions";
import { tagName, useVocabulary } from "@/conditions/vocabulary";
import { GoalRows, GoalWords } from "@/features/deliveries/MessageView";
import { useWords } from "@/features/deliveries/words";
import { Facts } from "@/ui/Facts";
import { type CampaignSpec, DEFAULT_MAX_AGE } from "./spec";
import { useT } from "./texts";
import { StartWords } from "./Words";

export function Rules({ campaign, spec }: { campaign: Campaign; spec: CampaignSpec }) {
  const [t, v, words] = [useT(), useVocabulary(), useWords()];
  const { audience, layer, exit, reentry = "never" } = spec;
  const started = campaign.state !== "draft";
  const [{ f }, { event }] = [v, spec.start];
  return (
    <Facts
      items={[
        started && { label: t("entered"), value: f.number(campaign.entered) },
        started && { label: t("active"), value: f.number(campaign.active) },
        started && { label: t("version"), value: f.number(campaign.version) },
        { label: t("start"), value: <StartWords start={spec.start} /> },
        event && { label: t("maxAge"), value: words.span(event.max_age ?? DEFAULT_MAX_AGE) },
        campaign.tooOld > 0n && { label: t("tooOld"), value: f.number(campaign.tooOld) },
        event?.cancel !== undefined && {
          label: t("cancelledBy"),
          value: <GoalRows goal={{ table: event.table, where: event.cancel }} />,
        },
        campaign.nextStartUnixUs !== undefined && {
          label: t("next"),
          value: f.time(campaign.nextStartUnixUs),
        },
        audience !== undefined && {
          label: t("audience"),
          value: <ExpressionWords text={audience} />,
        },
        { label: t("holdout"), value: f.percent((spec.holdout ?? 0) / 100) },
        { label: t("goal"), value: <GoalWords goal={spec.goal} /> },
        layer !== undefined && { label: t("layer"), value: tagName(v, layer) },
        exit !== undefined && { label: t("exit"), value: <ExpressionWords text={exit} /> },
        {
          label: t("reentry"),
          value:
            reentry === "never"
              ? t("reentry.never")
              : t("reentry.after", { span: words.span(reentry) }),
        },
        spec.confirm_above !== undefined && {
          label: t("confirmAbove"),
          value: f.number(spec.confirm_above),
        },
        started && campaign.author !== "" && { label: t("author"), value: campaign.author },
        started && { label: t("started"), value: f.time(campaign.startedUnixUs) },
      ]}
    />
  );
}
