// Rejected rows (dead letters) with their reasons and content.
import { Button, Group, Text } from "@mantine/core";
import { useState } from "react";
import { call, useLoad } from "@/api";
import {
  DeadLetterService,
  type StoredDeadLetter,
} from "@/api/gen/tagma/ingest/v1/dead_letter_service_pb";
import { useMessageText } from "@/i18n/errors";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { LetterLine, LetterPanel } from "./LetterContent";
import classes from "./sources.module.css";
import { TableLink } from "./TableLink";
import { useT } from "./texts";

const PAGE_ROWS = 100;

export interface LetterFilter {
  table?: string;
  source?: string;
  reason?: string;
  load?: bigint;
}

export interface LetterPage {
  letters: StoredDeadLetter[];
  hasMore: boolean;
}

/** The first letters that match; `more` adds as many again. */
export function useLetters(filter: LetterFilter, first = PAGE_ROWS) {
  const [limit, setLimit] = useState(first);
  const query = useLoad(["letters", filter, limit], async ({ at, signal }): Promise<LetterPage> => {
    const letters: StoredDeadLetter[] = [];
    let after = 0n;
    do {
      const request = { ...filter, after, pageSize: limit - letters.length, logIndex: at.logIndex };
      const page = await call(DeadLetterService.method.listDeadLetters, request, { signal });
      letters.push(...page.letters);
      after = page.next;
    } while (after !== 0n && letters.length < limit);
    return { letters, hasMore: after !== 0n };
  });
  return { query, more: () => setLimit(limit + first) };
}

interface Props {
  page: LetterPage;
  onMore(): void;
  ofOneLoad?: boolean;
}

export function LetterTable({ page, onMore, ofOneLoad }: Props) {
  const [t, f, messageText] = [useT(), useFormat(), useMessageText()];
  const [opened, setOpened] = useState<StoredDeadLetter>();
  const origin: Column<StoredDeadLetter>[] = [
    {
      key: "table",
      header: t("table"),
      cell: ({ table }) => <TableLink name={table} />,
    },
    {
      key: "source",
      header: t("letters.source"),
      cell: ({ source }) => (
        <span className={classes.cell} title={source}>
          {source}
        </span>
      ),
    },
  ];
  const details: Column<StoredDeadLetter>[] = [
    { key: "row", header: t("row"), width: 72, cell: (letter) => f.number(letter.sourceRow) },
    {
      key: "reason",
      header: t("reason"),
      cell: (letter) => messageText(letter.reason, letter.reasonDetail),
    },
    {
      key: "original",
      header: t("letters.original"),
      width: "28%",
      cell: (letter) => <LetterLine letter={letter} onOpen={() => setOpened(letter)} />,
    },
  ];
  return (
    <>
      <DataTable
        label={t("tab.rejected")}
        rows={page.letters}
        rowKey={(letter) => letter.letter}
        columns={ofOneLoad ? details : [...origin, ...details]}
      />
      {opened && <LetterPanel letter={opened} onClose={() => setOpened(undefined)} />}
      {page.hasMore && (
        <Group p="sm" gap="sm">
          <Text size="xs" c="dimmed">
            {t("letters.shown", { count: page.letters.length })}
          </Text>
          <Button variant="default" onClick={onMore}>
            {t("letters.more")}
          </Button>
        </Group>
      )}
    </>
  );
}
