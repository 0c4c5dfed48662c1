// Rejected rows by reason, and their replay after a table's definition was corrected.
import { Button, Chip, Group, Pill, Select, Stack, Text } from "@mantine/core";
import { CircleCheck } from "lucide-react";
import { useState } from "react";
import { call, refresh } from "@/api";
import { useTables } from "@/api/catalog";
import { DeadLetterService } from "@/api/gen/tagma/ingest/v1/dead_letter_service_pb";
import { setFragment, useFragment } from "@/app/navigation";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { notify } from "@/ui/notify";
import { Section } from "@/ui/Section";
import { type LetterFilter, LetterTable, useLetters } from "./LetterTable";
import { countReasons, REASON_IDS, reasonName } from "./reasons";
import { useT } from "./texts";

/** The API has no counts by reason, so they are taken from this many rows. */
const COUNTED_ROWS = 2000;

async function replayAll(filter: LetterFilter) {
  let [after, rows, staying, logIndex] = [0n, 0n, 0n, 0n];
  try {
    do {
      const page = await call(DeadLetterService.method.replayDeadLetters, { ...filter, after });
      [after, logIndex] = [page.next, page.logIndex];
      rows += page.rows;
      staying += page.staying;
    } while (after !== 0n);
  } finally {
    refresh(logIndex);
  }
  return { rows, staying };
}

export function RejectedTab() {
  const [t, f] = [useT(), useFormat()];
  const [table, setTable] = useFragment("of");
  const [why, setWhy] = useFragment("why");
  const [[source], [loadText]] = [useFragment("source"), useFragment("load")];
  const [isReplaying, setReplaying] = useState(false);
  const load = /^\d{1,18}$/.test(loadText) ? BigInt(loadText) : undefined;
  const reasonId = Object.entries(REASON_IDS).find(([code]) => code === why)?.[1];
  const filter = { table, source, load, reasonId };
  const tables = useTables().data?.tables ?? [];
  const counted = useLetters({ table, source, load }, COUNTED_ROWS).query.data;
  const { query, more } = useLetters(filter);
  const counts = countReasons(counted?.letters ?? []);

  async function replay() {
    const { rows, staying } = await replayAll(filter);
    notify(t("replay.done", { rows: f.number(rows), staying: f.number(staying) }));
  }
  const clear = () =>
    setFragment({ load: undefined, source: undefined, of: undefined, why: undefined });
  const empty =
    table || source || load || reasonId ? (
      <Empty
        title={t("letters.noMatch")}
        action={
          <Button variant="default" onClick={clear}>
            {t("letters.clear")}
          </Button>
        }
      />
    ) : (
      <Empty icon={CircleCheck} title={t("letters.empty")} description={t("letters.emptyHelp")} />
    );
  return (
    <Stack>
      <Group gap="xs">
        <Select
          w={200}
          aria-label={t("table")}
          data={[
            { value: "*", label: t("letters.allTables") },
            ...tables.map((one) => ({ value: one.name, label: f.name(one) })),
          ]}
          value={table || "*"}
          allowDeselect={false}
          onChange={(name) => setTable(name && name !== "*" ? name : "")}
        />
        {(load || source) && (
          <>
            <Pill>{source || t("letters.ofLoad", { id: load })}</Pill>
            <Button variant="subtle" onClick={clear}>
              {t("letters.clear")}
            </Button>
          </>
        )}
        {counts.map(([code, count]) => (
          <Chip
            key={code}
            variant="light"
            checked={why === code}
            onChange={(on) => setWhy(on ? code : "")}
          >
            {reasonName(t, code)} {f.number(count)}
          </Chip>
        ))}
        {counted?.hasMore && (
          <Text size="xs" c="dimmed">
            {t("letters.counted", { count: counted.letters.length })}
          </Text>
        )}
        {Boolean(query.data?.letters.length) && (
          <Button variant="default" ml="auto" onClick={() => setReplaying(true)}>
            {t("replay")}
          </Button>
        )}
      </Group>
      <Section flush>
        <Loaded query={query} empty={empty}>
          {(page) => (page.letters.length > 0 ? <LetterTable page={page} onMore={more} /> : empty)}
        </Loaded>
      </Section>
      <ConfirmDialog
        opened={isReplaying}
        onClose={() => setReplaying(false)}
        title={t("replay.title")}
        confirmLabel={t("replay")}
        onConfirm={replay}
      >
        {t("replay.help")}
      </ConfirmDialog>
    </Stack>
  );
}
