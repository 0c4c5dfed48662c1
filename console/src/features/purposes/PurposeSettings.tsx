// The purposes: how many people refuse each, and which audience counts as refusing.
import { Alert, Button, Select, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useRpc, write } from "@/api";
import { useLists, useSegments } from "@/api/catalog";
import { PurposeService, type PurposeSummary } from "@/api/gen/tagma/privacy/v1/purpose_service_pb";
import { useSession } from "@/api/session";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Facts } from "@/ui/Facts";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { PURPOSES, type Purpose, useT } from "./texts";

export default function PurposeSettings() {
  const query = useRpc(PurposeService.method.listPurposes, {}, { staleTime: 0 });
  return (
    <Loaded query={query} height={320}>
      {({ purposes }) => (
        <Stack maw={800}>
          {PURPOSES.map((purpose) => {
            const summary = purposes.find((each) => each.purpose === purpose);
            return summary && <PurposeCard key={purpose} purpose={purpose} summary={summary} />;
          })}
        </Stack>
      )}
    </Loaded>
  );
}

function PurposeCard({ purpose, summary }: { purpose: Purpose; summary: PurposeSummary }) {
  const [t, f, messageText, { can }] = [useT(), useFormat(), useMessageText(), useSession()];
  const segments = useSegments().data?.segments ?? [];
  // The chosen audience, which is empty for none.
  const [chosen, setChosen] = useState<string>();
  const [importing, setImporting] = useState(false);
  const [recorded, setRecorded] = useState<bigint>();
  return (
    <Section
      title={t(purpose)}
      description={t(`${purpose}.about`)}
      actions={
        can("deliver") &&
        can("lookup") && (
          <Button variant="default" onClick={() => setImporting(true)}>
            {t("list")}
          </Button>
        )
      }
    >
      <Stack>
        {summary.problem && (
          <Alert color="red">{messageText(summary.problem, summary.problemDetail)}</Alert>
        )}
        <Facts items={[{ label: t("refusing"), value: f.number(summary.people) }]} />
        {recorded !== undefined && <Text role="status">{t("list.done", { count: recorded })}</Text>}
        <Select
          searchable
          maw={400}
          label={t("segment")}
          description={t("segment.hint")}
          disabled={!can("privacy")}
          data={[
            { value: "", label: t("segment.none") },
            ...segments.map(({ name }) => ({ value: name, label: name })),
          ]}
          value={summary.segment}
          onChange={(name) => name !== null && name !== summary.segment && setChosen(name)}
        />
      </Stack>
      {chosen !== undefined && (
        <ConfirmDialog
          opened
          title={t("segment.change")}
          onClose={() => setChosen(undefined)}
          onConfirm={() =>
            write(PurposeService.method.setPurposeSegment, { purpose, segment: chosen })
          }
        >
          {chosen ? t("segment.set", { name: chosen }) : t("segment.clear")}
        </ConfirmDialog>
      )}
      {importing && (
        <ListDialog purpose={purpose} onClose={() => setImporting(false)} onDone={setRecorded} />
      )}
    </Section>
  );
}

interface ListDialogProps {
  purpose: Purpose;
  onClose(): void;
  onDone(people: bigint): void;
}

function ListDialog({ purpose, onClose, onDone }: ListDialogProps) {
  const [t, query] = [useT(), useLists()];
  const [list, setList] = useState<string | null>(null);
  async function record() {
    const { people } = await write(PurposeService.method.setRefusals, {
      purpose,
      list: list ?? "",
    });
    onDone(people);
  }
  return (
    <ConfirmDialog
      opened
      title={`${t("list")} · ${t(purpose)}`}
      disabled={!list}
      onClose={onClose}
      onConfirm={record}
    >
      <Loaded query={query} height={60}>
        {({ lists }) => (
          <Select
            searchable
            label={t("list.choose")}
            description={t("list.hint")}
            data={lists.map(({ name }) => name)}
            value={list}
            onChange={setList}
          />
        )}
      </Loaded>
    </ConfirmDialog>
  );
}
