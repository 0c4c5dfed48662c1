// The replies of customers, with a decision for each: all of them, or those of one person.
import { Badge, Box, Button, Group, Text } from "@mantine/core";
import { MessageSquareReply } from "lucide-react";
import { useState } from "react";
import { useRpc, write } from "@/api";
import { type Reply, ReplyService } from "@/api/gen/tagma/delivery/v1/reply_service_pb";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useChannels } from "@/features/deliveries/queries";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { Page } from "@/ui/Page";
import { PersonLink, usePersonName } from "@/ui/PersonLink";
import { Section } from "@/ui/Section";
import { ChannelTabs } from "./ChannelTabs";
import { useT } from "./texts";

const LIMIT = 200;
const COLORS = {
  pending: "yellow",
  refusal: "red",
  opt_in: "green",
  no_refusal: "gray",
  superseded: "gray",
  other: "gray",
} as const;

type State = keyof typeof COLORS;
type Decision = "refusal" | "no_refusal";

function stateOf({ decision, meaning }: Reply): State {
  const state = decision || meaning;
  return state in COLORS ? (state as State) : "other";
}

function decisionsOf(state: State): Decision[] {
  if (state === "pending") return ["refusal", "no_refusal"];
  return state === "other" || state === "no_refusal" ? ["refusal"] : [];
}

function Decisions({ reply }: { reply: Reply }) {
  const t = useT();
  const [asked, setAsked] = useState<Decision>();
  const state = stateOf(reply);
  return (
    <Group gap="xs" justify="flex-end" wrap="nowrap">
      {decisionsOf(state).map((decision) => (
        <Button
          key={decision}
          variant={state === "pending" ? "default" : "subtle"}
          size="compact-sm"
          onClick={() => setAsked(decision)}
        >
          {t(`reply.decide.${decision}`)}
        </Button>
      ))}
      {asked && (
        <ConfirmDialog
          opened
          title={t(`reply.decide.${asked}`)}
          onClose={() => setAsked(undefined)}
          onConfirm={() =>
            write(ReplyService.method.decideReply, { id: reply.id, decision: asked })
          }
        >
          {t(`reply.ask.${asked}`)}
        </ConfirmDialog>
      )}
    </Group>
  );
}

/** The person's name if it is known, and the address from which they wrote. */
function Sender({ reply: { oneid, address } }: { reply: Reply }) {
  const { name } = usePersonName(oneid);
  const mayLookUp = useSession().can("lookup");
  if (oneid === undefined) return address;
  if (!name && address)
    return mayLookUp ? <Link to={paths.person(oneid)}>{address}</Link> : address;
  return (
    <>
      <PersonLink oneid={oneid} />
      <Text c="dimmed" size="xs">
        {address}
      </Text>
    </>
  );
}

function ReplyTable({ oneid }: { oneid?: bigint }) {
  const t = useT();
  const format = useFormat();
  const channels = useChannels().data?.channels;
  const query = useRpc(ReplyService.method.listReplies, { oneid, limit: LIMIT }, { staleTime: 0 });
  const titleOf = (channel: string) =>
    inOneLanguage(channels?.find(({ name }) => name === channel)?.title ?? "") || channel;
  const columns: Column<Reply>[] = [
    {
      key: "time",
      header: t("reply.time"),
      cell: (one) => <Box style={{ whiteSpace: "nowrap" }}>{format.time(one.receivedUnixUs)}</Box>,
    },
    {
      key: "sender",
      header: t("reply.sender"),
      cell: (one) => (oneid === undefined ? <Sender reply={one} /> : one.address),
    },
    { key: "channel", header: t("channel"), cell: (one) => titleOf(one.channel) },
    {
      key: "text",
      header: t("reply.text"),
      width: "35%",
      cell: (one) => (
        <Text style={{ whiteSpace: "pre-wrap", overflowWrap: "anywhere" }}>{one.text}</Text>
      ),
    },
    {
      key: "state",
      header: t("status"),
      cell: (one) => (
        <Group gap="xs">
          <Badge color={COLORS[stateOf(one)]}>{t(`reply.state.${stateOf(one)}`)}</Badge>
          {one.decidedBy}
        </Group>
      ),
    },
    { key: "decide", header: null, align: "right", cell: (one) => <Decisions reply={one} /> },
  ];
  return (
    <Loaded query={query}>
      {({ replies, total, pending }) => (
        <>
          {(pending > 0n || total > replies.length) && (
            <Text role="status" px="md" pb="xs">
              {pending > 0n && t("reply.pending", { count: pending })}{" "}
              {total > replies.length && t("reply.shown", { shown: replies.length, total })}
            </Text>
          )}
          <DataTable
            label={t("tab.replies")}
            rows={replies}
            rowKey={({ id }) => id}
            columns={columns}
            empty={<Empty icon={MessageSquareReply} title={t("reply.empty")} />}
          />
        </>
      )}
    </Loaded>
  );
}

export function PersonReplies({ oneid }: { oneid: bigint }) {
  const t = useT();
  return (
    <Box mb="md">
      <Section flush title={t("tab.replies")}>
        <ReplyTable oneid={oneid} />
      </Section>
    </Box>
  );
}

export default function Replies() {
  const t = useT();
  return (
    <Page title={t("title")} readPoint={false} tabs={<ChannelTabs value="replies" />}>
      <Section flush title={t("tab.replies")} description={t("reply.note")}>
        <ReplyTable />
      </Section>
    </Page>
  );
}
