// What a person has agreed to or refused: in their own data, on channels, and for purposes.
import { Badge, Group, Text } from "@mantine/core";
import { useRpc } from "@/api";
import { ChannelService } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { PurposeService } from "@/api/gen/tagma/privacy/v1/purpose_service_pb";
import { mediumKey } from "@/features/consent-columns/columns";
import { useT as useConsentT } from "@/features/consent-columns/texts";
import { inOneLanguage } from "@/i18n/title";
import { useT } from "./texts";

const COLORS = { opted_in: "green", opted_out: "red", unknown: "yellow" };

export function ConsentBadges({ oneid }: { oneid: bigint }) {
  const [t, consentT] = [useT(), useConsentT()];
  const person = `oneid:${oneid}`;
  const channels = useRpc(ChannelService.method.listPersonConsent, { oneid });
  const purposes = useRpc(PurposeService.method.getRefusals, { person });

  const badges: { text: string; color: string }[] = [];
  for (const { medium, status } of channels.data?.marketing ?? []) {
    const known = status === "opted_in" || status === "opted_out" ? status : "unknown";
    const key = known === "opted_out" ? "refused" : known;
    badges.push({
      text: t(`consent.${key}`, { name: consentT(mediumKey(medium)) }),
      color: COLORS[known],
    });
  }
  for (const { channel, title, status } of channels.data?.channels ?? []) {
    const known = status === "opted_in" || status === "opted_out" ? status : "unknown";
    const name = inOneLanguage(title) || channel;
    badges.push({ text: t(`consent.${known}`, { name }), color: COLORS[known] });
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
