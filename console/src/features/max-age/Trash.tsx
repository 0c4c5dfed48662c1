// The deleted tables and expired rows that can still be restored.
import { Button, Group, Text } from "@mantine/core";
import { useState } from "react";
import { useRpc, write } from "@/api";
import { useTables } from "@/api/catalog";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { RetentionService, type TrashItem } from "@/api/gen/tagma/privacy/v1/retention_service_pb";
import { useSession } from "@/api/session";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { DataTable } from "@/ui/DataTable";
import { Section } from "@/ui/Section";
import { MaxAgeDialog } from "./MaxAgeDialog";
import { useT } from "./texts";

interface Choice {
  action: "restore" | "purge";
  item: TrashItem;
}

/** Renders nothing while the trash is empty. */
export function Trash({ onlyTables = false }: { onlyTables?: boolean }) {
  const [t, f, { can }] = [useT(), useFormat(), useSession()];
  const all = useRpc(RetentionService.method.listTrash, {}, { staleTime: 0 }).data?.items ?? [];
  const items = all.filter((item) => !onlyTables || item.deletedLogIndex > 0n);
  const tables = useTables().data?.tables ?? [];
  const [choice, setChoice] = useState<Choice>();
  const [edited, setEdited] = useState<Table>();
  function restore(item: TrashItem) {
    if (item.deletedLogIndex) setChoice({ action: "restore", item });
    else setEdited(tables.find(({ name }) => name === item.table));
  }
  function buttons(item: TrashItem) {
    if (!can("define") || !can("load")) return null;
    return (
      <Group gap="xs" wrap="nowrap">
        <Button variant="subtle" size="compact-sm" onClick={() => restore(item)}>
          {t(item.deletedLogIndex ? "trash.restore" : "trash.raise")}
        </Button>
        <Button
          variant="subtle"
          size="compact-sm"
          onClick={() => setChoice({ action: "purge", item })}
        >
          {t("trash.purge")}
        </Button>
      </Group>
    );
  }
  if (items.length === 0) return null;
  return (
    <Section title={t("trash")} description={t("trash.about")} flush>
      <DataTable
        label={t("trash")}
        rows={items}
        rowKey={(item) => `${item.table}/${item.deletedLogIndex}`}
        columns={[
          { key: "table", header: t("table"), cell: (item) => item.table },
          {
            key: "contents",
            header: t("trash.contents"),
            cell: (item) =>
              item.deletedLogIndex
                ? t(item.rowsHidden ? "trash.uncounted" : "trash.table", {
                    count: item.rows,
                    time: f.time(item.deletedUs),
                  })
                : t("trash.rows"),
          },
          { key: "until", header: t("trash.until"), cell: (item) => f.time(item.keptUntilUs) },
          { key: "actions", header: t("trash.actions"), cell: buttons },
        ]}
      />
      {choice && <Confirmation {...choice} onClose={() => setChoice(undefined)} />}
      {edited && <MaxAgeDialog table={edited} onClose={() => setEdited(undefined)} />}
    </Section>
  );
}

function Confirmation({ action, item, onClose }: Choice & { onClose(): void }) {
  const t = useT();
  const request = { table: item.table, deletedLogIndex: item.deletedLogIndex };
  const expiredRows = !item.deletedLogIndex;
  async function confirm() {
    if (action === "restore") await write(RetentionService.method.restoreTable, request);
    else await write(RetentionService.method.purgeTrash, { ...request, expiredRows });
  }
  return (
    <ConfirmDialog
      opened
      danger={action === "purge"}
      title={t(`trash.${action}`)}
      onConfirm={confirm}
      onClose={onClose}
    >
      <Text>{t(`trash.${action}.body`, { table: item.table })}</Text>
    </ConfirmDialog>
  );
}
