// A person's consent now, and the refusals and agreements that led to it, newest first.
import { Badge, Box, Group, Stack, Text } from "@mantine/core";
import { History } from "lucide-react";
import { useRpc } from "@/api";
import {
  ChannelService,
  type ConsentStatement,
  type ListPersonConsentResponse,
} from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { mediumKey } from "@/features/consent-columns/columns";
import { useT as useColumnsT } from "@/features/consent-columns/texts";
import { Problem } from "@/features/deliveries/Badges";
import { ConsentBadges } from "@/features/person/ConsentSummary";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { LiftButton } from "./LiftButton";
import { useStatementNames } from "./names";
import { choiceKey, isLiftable, sourceKey } from "./statements";
import { useT } from "./texts";

function Noted({ text, note }: { text: string; note?: string | false }) {
  return (
    <div>
      {text}
      {note && (
        <Text size="xs" c="dimmed">
          {note}
        </Text>
      )}
    </div>
  );
}

function Choice({ statement }: { statement: ConsentStatement }) {
  const t = useT();
  const { choice, refuses, unordered, undone, reason } = statement;
  return (
    <Group gap={4}>
      <Noted text={t(choiceKey(statement))} note={reason && t("reason", { reason })} />
      {refuses && <Badge color="red">{t("state.holds")}</Badge>}
      {choice === "refused" && !refuses && <Badge color="gray">{t("state.ended")}</Badge>}
      {unordered && <Badge color="yellow">{t("state.unordered")}</Badge>}
      {undone && <Badge color="gray">{t("state.undone")}</Badge>}
    </Group>
  );
}

function Statements({ oneid, consent }: { oneid: bigint; consent: ListPersonConsentResponse }) {
  const t = useT();
  const columnsT = useColumnsT();
  const f = useFormat();
  const { history, channels } = consent;
  const names = useStatementNames(history, channels);
  const stated = ({ statedUnixUs }: ConsentStatement) =>
    statedUnixUs !== undefined && t("time.stated", { time: f.time(statedUnixUs) });
  const purpose = ({ choice, purpose, topic }: ConsentStatement) => {
    if (topic) return t("purpose.topic", { topic });
    return choice === "refused" ? t(purpose === "all" ? "purpose.all" : "purpose.marketing") : "–";
  };
  const columns: Column<ConsentStatement>[] = [
    { key: "choice", header: t("choice"), cell: (one) => <Choice statement={one} /> },
    {
      key: "source",
      header: t("source"),
      cell: (one) => (
        <Noted
          text={[t(sourceKey(one)), one.author].filter(Boolean).join(" · ")}
          note={names.origin(one)}
        />
      ),
    },
    {
      key: "time",
      header: t("time"),
      cell: (one) => <Noted text={names.time(one)} note={stated(one)} />,
    },
    {
      key: "medium",
      header: t("medium"),
      cell: ({ medium }) => (medium === "all" ? t("medium.all") : columnsT(mediumKey(medium))),
    },
    { key: "purpose", header: t("purpose"), cell: purpose },
    { key: "account", header: t("account"), cell: names.account },
    {
      key: "lift",
      header: "",
      align: "right",
      cell: (one) =>
        isLiftable(one) && (
          <LiftButton
            request={{ channel: one.channel, oneids: [oneid] }}
            history={history}
            channels={channels}
          />
        ),
    },
  ];
  return (
    <>
      <Stack gap={4} px="md" pb="xs">
        <ConsentBadges oneid={oneid} />
        <Problem text={history.some(({ unordered }) => unordered) && t("unordered")} />
      </Stack>
      <DataTable
        label={t("title")}
        rows={history.toReversed()}
        rowKey={(one) => history.indexOf(one)}
        empty={<Empty icon={History} title={t("empty")} />}
        columns={columns}
      />
    </>
  );
}

export default function ConsentHistory({ oneid }: { oneid: bigint }) {
  const t = useT();
  const query = useRpc(ChannelService.method.listPersonConsent, { oneid }, { staleTime: 0 });
  return (
    <Box mb="md">
      <Section flush title={t("title")} description={t("note")}>
        <Loaded query={query}>{(consent) => <Statements oneid={oneid} consent={consent} />}</Loaded>
      </Section>
    </Box>
  );
}
