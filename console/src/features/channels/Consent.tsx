// Consent: of many addresses on one channel, and of one person on every channel.
import {
  Badge,
  Box,
  Button,
  Divider,
  FileButton,
  Group,
  List,
  Stack,
  Text,
  Textarea,
  TextInput,
} from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Plug } from "lucide-react";
import { useRef, useState } from "react";
import { call, useRpc, write } from "@/api";
import { type Channel, ChannelService } from "@/api/gen/tagma/delivery/v1/channel_service_pb";
import { useSession } from "@/api/session";
import { LiftButton, REASON_LENGTH_MAX } from "@/features/consent-record/LiftButton";
import { useT as useRecordT } from "@/features/consent-record/texts";
import { Problem } from "@/features/deliveries/Badges";
import { useChannels, useKinds } from "@/features/deliveries/queries";
import { inOneLanguage } from "@/i18n/title";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { SidePanel } from "@/ui/SidePanel";
import { addressesOf } from "./addressList";
import type { ChannelDocument } from "./document";
import { useT } from "./texts";

const STATUSES = ["opted_in", "opted_out"] as const;
const ADDRESSES_PER_CALL = 20_000;
const LINES_SHOWN = 20;

type Status = (typeof STATUSES)[number];

function needsOptIn(channel: Channel) {
  const document: ChannelDocument = JSON.parse(channel.json);
  return document.require_opt_in;
}

function ConsentBadge({ status, channel }: { status: string; channel: Channel }) {
  const t = useT();
  if (status === "opted_in") return <Badge color="green">{t("consent.opted_in")}</Badge>;
  if (status === "opted_out") return <Badge color="red">{t("consent.opted_out")}</Badge>;
  return needsOptIn(channel) ? (
    <Badge color="yellow">{t("consent.needed")}</Badge>
  ) : (
    <Badge color="gray">{t("consent.none")}</Badge>
  );
}

interface SuppressionProps {
  cause: string;
  request: { channel: string; addresses?: string[]; oneids?: bigint[] };
  onLifted?(): void;
}

function Suppression({ cause, request, onLifted }: SuppressionProps) {
  const [t, { can }] = [useT(), useSession()];
  const [asked, setAsked] = useState(false);
  if (cause !== "bounce" && cause !== "complaint") return null;
  async function lift() {
    await write(ChannelService.method.setConsent, { ...request, status: "lift_suppression" });
    onLifted?.();
  }
  return (
    <>
      <Badge color="red">{t(`suppression.${cause}`)}</Badge>
      {can("manage_channels") && (
        <Button variant="subtle" size="compact-sm" onClick={() => setAsked(true)}>
          {t("suppression.lift")}
        </Button>
      )}
      {asked && (
        <ConfirmDialog
          opened
          title={t("suppression.lift")}
          onClose={() => setAsked(false)}
          onConfirm={lift}
        >
          {t("suppression.ask")}
        </ConfirmDialog>
      )}
    </>
  );
}

function AddressLookup({ channel }: { channel: Channel }) {
  const t = useT();
  const [address, setAddress] = useState("");
  const lookup = useMutation({
    mutationFn: () =>
      call(ChannelService.method.getConsent, { channel: channel.name, address: address.trim() }),
  });
  return (
    <Stack gap="xs">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          lookup.mutate();
        }}
      >
        <Group gap="xs" align="flex-end">
          <TextInput
            flex={1}
            label={t("consent.lookUp")}
            autoComplete="off"
            value={address}
            onChange={({ target }) => {
              setAddress(target.value);
              lookup.reset();
            }}
          />
          <Button
            type="submit"
            variant="default"
            disabled={!address.trim()}
            loading={lookup.isPending}
          >
            {t("consent.find")}
          </Button>
        </Group>
      </form>
      <Group role="status" gap="xs">
        {lookup.data && <ConsentBadge status={lookup.data.status} channel={channel} />}
        <Suppression
          cause={lookup.data?.suppression ?? ""}
          request={{ channel: channel.name, addresses: [address.trim()] }}
          onLifted={() => lookup.mutate()}
        />
        <LiftButton
          request={{ channel: channel.name, addresses: [address.trim()] }}
          history={lookup.data?.history ?? []}
          channels={[{ channel: channel.name, title: channel.title }]}
          onLifted={() => lookup.mutate()}
        />
      </Group>
      <ErrorNotice error={lookup.error} />
    </Stack>
  );
}

interface ConsentList {
  channel: string;
  status: Status;
  source: "staff" | "import";
  addresses: string[];
  overrideRefusals?: boolean;
  reason?: string;
}

type RecordedList = Awaited<ReturnType<typeof recordList>>;

async function recordList(list: ConsentList) {
  const total = { list, recorded: 0n, skipped: 0n, notUnderstood: [] as string[] };
  for (let start = 0; start < list.addresses.length; start += ADDRESSES_PER_CALL) {
    const addresses = list.addresses.slice(start, start + ADDRESSES_PER_CALL);
    const response = await write(ChannelService.method.setConsent, { ...list, addresses });
    total.recorded += response.recorded;
    total.notUnderstood.push(...response.unusablePositions.flatMap((at) => addresses[at] ?? []));
    total.skipped += response.skipped;
  }
  return total;
}

interface SkippedProps {
  result: RecordedList;
  onOverridden(result: RecordedList): void;
}

function SkippedRefusals({ result, onOverridden }: SkippedProps) {
  const t = useRecordT();
  const { can } = useSession();
  const [reason, setReason] = useState<string>();
  const skipped = t("skipped", { count: result.skipped });
  async function override() {
    const list = { ...result.list, overrideRefusals: true, reason: reason?.trim() };
    onOverridden(await recordList(list));
  }
  return (
    <Group gap="xs" justify="space-between">
      <Text role="status">{skipped}</Text>
      {can("manage_policy") && (
        <Button variant="default" onClick={() => setReason("")}>
          {t("override")}
        </Button>
      )}
      {reason !== undefined && (
        <ConfirmDialog
          opened
          danger
          title={t("override")}
          confirmLabel={t("override")}
          disabled={!reason.trim()}
          input={reason}
          onClose={() => setReason(undefined)}
          onConfirm={override}
        >
          <Stack gap="xs">
            <Text>
              {skipped} {t("override.ask")}
            </Text>
            <TextInput
              data-autofocus
              label={t("override.reason")}
              maxLength={REASON_LENGTH_MAX}
              value={reason}
              onChange={({ target }) => setReason(target.value)}
            />
          </Stack>
        </ConfirmDialog>
      )}
    </Group>
  );
}

function NotUnderstood({ lines }: { lines: string[] }) {
  const t = useT();
  if (lines.length === 0) return null;
  return (
    <Stack gap="xs">
      <Problem text={t("consent.unusable", { count: lines.length })} />
      <List size="sm">
        {[...new Set(lines)].slice(0, LINES_SHOWN).map((line) => (
          <List.Item key={line}>{line.slice(0, 80)}</List.Item>
        ))}
      </List>
    </Stack>
  );
}

export function ConsentPanel({ channel, onClose }: { channel: Channel; onClose(): void }) {
  const t = useT();
  const recordT = useRecordT();
  const [text, setText] = useState("");
  const [fileText, setFileText] = useState<string>();
  const [asked, setAsked] = useState<Status>();
  const [result, setResult] = useState<RecordedList>();
  const resetFile = useRef<() => void>(null);
  const addresses = addressesOf(text);
  // One typed address is what a customer has told staff. A file is a list, however short.
  const source = addresses.length > 1 || text === fileText ? "import" : "staff";
  async function read(file: File | null) {
    if (!file) return;
    const content = await file.text();
    resetFile.current?.();
    setFileText(content);
    setText(content);
  }
  async function record(status: Status) {
    const total = await recordList({ channel: channel.name, status, source, addresses });
    setResult(total);
    // What remains can be corrected and recorded, and is still part of a list.
    const rest = total.notUnderstood.join("\n");
    setText(rest);
    setFileText(source === "import" ? rest : undefined);
  }
  return (
    <SidePanel
      opened
      onClose={onClose}
      title={t("consent.title", { title: inOneLanguage(channel.title) || channel.name })}
    >
      <Stack>
        <AddressLookup key={result?.recorded} channel={channel} />
        <Divider />
        <Textarea
          label={t("consent.addresses")}
          description={t("consent.addressesNote")}
          rows={8}
          value={text}
          onChange={({ target }) => setText(target.value)}
        />
        <Group gap="xs">
          <FileButton accept=".txt,.csv" resetRef={resetFile} onChange={read}>
            {(props) => (
              <Button {...props} variant="subtle" mr="auto">
                {t("consent.file")}
              </Button>
            )}
          </FileButton>
          {STATUSES.map((status) => (
            <Button
              key={status}
              variant="default"
              disabled={addresses.length === 0}
              onClick={() => setAsked(status)}
            >
              {t(`record.${status}`)}
            </Button>
          ))}
        </Group>
        {result && <Text role="status">{t("consent.recorded", { count: result.recorded })}</Text>}
        {result && result.skipped > 0n && (
          <SkippedRefusals result={result} onOverridden={setResult} />
        )}
        {result && <NotUnderstood lines={result.notUnderstood} />}
      </Stack>
      {asked && (
        <ConfirmDialog
          opened
          title={t(`record.${asked}`)}
          onClose={() => setAsked(undefined)}
          onConfirm={() => record(asked)}
        >
          {t("consent.count", { count: addresses.length })}{" "}
          {asked === "opted_in" && source === "import" ? recordT("import.ask") : t(`ask.${asked}`)}
        </ConfirmDialog>
      )}
    </SidePanel>
  );
}

function PersonStatus({ channel, oneid }: { channel: Channel; oneid: bigint }) {
  const t = useT();
  const query = useRpc(
    ChannelService.method.getConsent,
    { channel: channel.name, oneid },
    { staleTime: 0 },
  );
  const [asked, setAsked] = useState<Status>();
  async function record(status: Status) {
    const { recorded } = await write(ChannelService.method.setConsent, {
      channel: channel.name,
      status,
      source: "staff",
      oneids: [oneid],
    });
    if (recorded === 0n) throw new Error(t("consent.noAddress"));
  }
  return (
    <Loaded query={query} height={28}>
      {({ status, suppression }) => (
        <Group gap="xs" wrap="nowrap">
          <Group flex={1}>
            {/* Only what stops this channel: the state of its medium is in the summary. */}
            {(status === "opted_out" || (status === "none" && needsOptIn(channel))) && (
              <ConsentBadge status={status} channel={channel} />
            )}
            <Suppression cause={suppression} request={{ channel: channel.name, oneids: [oneid] }} />
          </Group>
          {STATUSES.map((each) => (
            <Button key={each} variant="subtle" size="compact-sm" onClick={() => setAsked(each)}>
              {t(`record.${each}`)}
            </Button>
          ))}
          {asked && (
            <ConfirmDialog
              opened
              title={`${t(`record.${asked}`)} · ${inOneLanguage(channel.title) || channel.name}`}
              onClose={() => setAsked(undefined)}
              onConfirm={() => record(asked)}
            >
              {t(`ask.${asked}`)}
            </ConfirmDialog>
          )}
        </Group>
      )}
    </Loaded>
  );
}

export default function PersonConsent({ oneid }: { oneid: bigint }) {
  const [t, query, kinds] = [useT(), useChannels(), useKinds().data?.kinds];
  const reachesStaff = ({ kind }: Channel) =>
    kinds?.find(({ name }) => name === kind)?.addressType === "staff";
  return (
    <Box>
      <Section flush title={t("consent")} description={t("consent.note")}>
        <Loaded query={query}>
          {({ channels }) => (
            <DataTable
              label={t("consent")}
              rows={channels.filter((channel) => !reachesStaff(channel))}
              rowKey={({ name }) => name}
              empty={<Empty icon={Plug} title={t("empty")} />}
              columns={[
                {
                  key: "channel",
                  header: t("channel"),
                  width: "35%",
                  cell: ({ name, title }) => inOneLanguage(title) || name,
                },
                {
                  key: "status",
                  header: t("status"),
                  cell: (channel) => <PersonStatus channel={channel} oneid={oneid} />,
                },
              ]}
            />
          )}
        </Loaded>
      </Section>
    </Box>
  );
}
