// Whether a person gets marketing, as one state for each medium, and the purposes they refuse.
import { Badge, Group, Text } from "@mantine/core";
import { useRpc } from "@/api";
import { ChannelService } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { PurposeService } from "@/api/gen/tagma/privacy/v1/purpose_service_pb";
import { mediumKey } from "@/features/consent-columns/columns";
import { useT as useConsentT } from "@/features/consent-columns/texts";
import { narrowerRefusals } from "@/features/consent-record/statements";
import { inOneLanguage } from "@/i18n/title";
import { useT } from "./texts";

const COLORS = { opted_in: "green", opted_out: "red", unknown: "yellow" };

export function ConsentBadges({ oneid }: { oneid: bigint }) {
  const [t, consentT] = [useT(), useConsentT()];
  const person = `oneid:${oneid}`;
  const channels = useRpc(ChannelService.method.listPersonConsent, { oneid });
  const purposes = useRpc(PurposeService.method.getRefusals, { person });

  const badges: { text: string; color: string }[] = [];
  const { marketing = [], history = [], channels: titles = [] } = channels.data ?? {};
  for (const { medium, status } of marketing) {
    const known = status === "opted_in" || status === "opted_out" ? status : "unknown";
    const name = consentT(mediumKey(medium));
    badges.push({ text: t(`consent.${known}`, { name }), color: COLORS[known] });
  }
  for (const { medium, topic, channel } of narrowerRefusals(marketing, history)) {
    const title = inOneLanguage(titles.find((one) => one.channel === channel)?.title ?? "");
    const text = topic
      ? t("consent.topic", { name: consentT(mediumKey(medium)), topic })
      : t("consent.opted_out", { name: title || channel });
    if (!badges.some((badge) => badge.text === text)) badges.push({ text, color: "red" });
  }
  for (const { purpose, refused } of purposes.data?.purposes ?? []) {
    const text = t(purpose === "sharing" ? "consent.sharing" : "consent.personalization");
    if (refused) badges.push({ text, color: "red" });
  }
  const queries = [channels, purposes];
  if (queries.some(({ isError }) => isError))
    badges.push({ text: t("consent.unread"), color: "yellow" });
  const isLoading = queries.some((query) => query.isLoading);
  return (
    <Group gap={4} mih={32} data-figure="consent" aria-busy={isLoading}>
      {badges.map(({ text, color }) => (
        <Badge key={text} color={color} title={text}>
          {text}
        </Badge>
      ))}
      {badges.length === 0 && !isLoading && <Text c="dimmed">{t("consent.none")}</Text>}
    </Group>
  );
}

export function ConsentSummary({ oneid }: { oneid: bigint }) {
  const t = useT();
  return (
    <div>
      <dt>{t("consent")}</dt>
      <dd>
        <ConsentBadges oneid={oneid} />
      </dd>
    </div>
  );
}
