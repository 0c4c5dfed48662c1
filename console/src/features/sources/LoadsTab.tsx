// The files that were loaded, newest first, and their undo.
import { Badge, Box, Button, Group, Stack } from "@mantine/core";
import { FileClock } from "lucide-react";
import { useState } from "react";
import { useRpc } from "@/api";
import { IngestService, type Load } from "@/api/gen/tagma/ingest/v1/ingest_service_pb";
import { useFragment } from "@/app/navigation";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { type Column, DataTable } from "@/ui/DataTable";
import { Empty } from "@/ui/Empty";
import { Loaded } from "@/ui/Loaded";
import { matches } from "@/ui/pinyin";
import { SearchInput } from "@/ui/SearchInput";
import { Section } from "@/ui/Section";
import { UndoLoadDialog } from "../table-problems/UndoLoadDialog";
import { RejectedLink } from "./RejectedLink";
import { TableLink } from "./TableLink";
import { useTableName } from "./tableName";
import { useT } from "./texts";

const PAGE_LOADS = 200;

function LoadState({ load }: { load: Load }) {
  const t = useT();
  if (load.undoneLogIndex) return <Badge color="gray">{t("loads.undone")}</Badge>;
  if (load.finished) return <Badge color="green">{t("loads.complete")}</Badge>;
  return <Badge color="yellow">{t("loads.incomplete")}</Badge>;
}

export function LoadsTab() {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const [search, setSearch] = useFragment("search");
  const [cursors, setCursors] = useState<bigint[]>([]);
  // A search also matches pinyin and the labels of tables, so it reads all loads.
  const page = search ? {} : { pageSize: PAGE_LOADS, before: cursors.at(-1) ?? 0n };
  const query = useRpc(IngestService.method.listLoads, page);
  const next = query.data?.nextBefore ?? 0n;
  const tableName = useTableName();
  const nameOf = (load: Load) => tableName(load.table);
  const [undoing, setUndoing] = useState<Load>();

  const hasSuppressed = query.data?.loads.some((load) => load.suppressed > 0n);
  type Figure = "rowsWritten" | "suppressed" | "created";
  const figure = (key: Figure, of: (load: Load) => bigint): Column<Load> => {
    return {
      key,
      header: t(key),
      align: "right",
      width: 112,
      sortBy: of,
      cell: (load) => f.number(of(load)),
    };
  };
  const columns: Column<Load>[] = [
    { key: "id", header: t("loads.id"), width: 72, cell: (load) => String(load.producer) },
    {
      key: "file",
      header: t("file"),
      sortBy: (load) => load.file,
      cell: (load) => <span title={load.file}>{load.file}</span>,
    },
    {
      key: "table",
      header: t("table"),
      width: "14%",
      sortBy: nameOf,
      cell: ({ table }) => <TableLink name={table} />,
    },
    {
      key: "size",
      header: t("loads.size"),
      align: "right",
      width: 96,
      cell: (load) => f.bytes(load.fileBytes),
    },
    figure("rowsWritten", (load) => load.rows),
    {
      key: "rejected",
      header: t("rejected"),
      align: "right",
      width: 112,
      sortBy: (load) => load.rejected,
      cell: (load) =>
        load.undoneLogIndex ? (
          f.number(load.rejected)
        ) : (
          <RejectedLink count={load.rejected} of={{ load: load.producer }} />
        ),
    },
    ...(hasSuppressed ? [{ ...figure("suppressed", (load) => load.suppressed), width: 200 }] : []),
    figure("created", (load) => load.created),
    { key: "state", header: t("state"), width: 112, cell: (load) => <LoadState load={load} /> },
    {
      key: "undo",
      header: "",
      align: "right",
      width: 88,
      cell: (load) =>
        load.undoneLogIndex === 0n && (
          <Button
            variant="subtle"
            size="compact-sm"
            aria-label={t("undo.of", { file: load.file })}
            onClick={() => setUndoing(load)}
          >
            {common("undo")}
          </Button>
        ),
    },
  ];
  return (
    <Stack>
      <Box w={280}>
        <SearchInput value={search} onChange={setSearch} label={t("loads.search")} />
      </Box>
      <Section flush>
        <Loaded query={query}>
          {({ loads }) => (
            <DataTable
              label={t("tab.loads")}
              rows={loads.filter((load) => matches(search, load.file, load.table, nameOf(load)))}
              rowKey={(load) => load.producer}
              columns={columns}
              maxHeight="calc(100dvh - 200px)"
              empty={
                <Empty
                  icon={FileClock}
                  title={search ? t("loads.noMatch", { search }) : t("loads.empty")}
                />
              }
            />
          )}
        </Loaded>
      </Section>
      {!search && (next > 0n || cursors.length > 0) && (
        <Group justify="center">
          <Button
            variant="default"
            disabled={cursors.length === 0}
            onClick={() => setCursors(cursors.slice(0, -1))}
          >
            {t("loads.newer")}
          </Button>
          <Button
            variant="default"
            disabled={next === 0n || query.isPlaceholderData}
            onClick={() => setCursors([...cursors, next])}
          >
            {t("loads.older")}
          </Button>
        </Group>
      )}
      <UndoLoadDialog load={undoing} onClose={() => setUndoing(undefined)} />
    </Stack>
  );
}
