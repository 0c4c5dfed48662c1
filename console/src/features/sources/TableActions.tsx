// The menu of a table, and its dialogs for renaming and deleting.
import { ActionIcon, Menu, Stack, Text, TextInput } from "@mantine/core";
import { Ellipsis, Hourglass, Pencil, Repeat, Tags, Trash2 } from "lucide-react";
import { useState } from "react";
import { refresh, write } from "@/api";
import { isDraftOf, useBusinessEvents } from "@/api/businessEvents";
import { deleteDocument } from "@/api/documents";
import { CatalogService, type Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { useSession } from "@/api/session";
import { go } from "@/app/navigation";
import { paths } from "@/app/paths";
import { MaxAgeDialog } from "@/features/max-age/MaxAgeDialog";
import { useCommon, useLanguage } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Loaded } from "@/ui/Loaded";
import { notify } from "@/ui/notify";
import { ConvertDialog } from "./ConvertDialog";
import { Dependents, useLineage } from "./Dependents";
import { deleteTable } from "./removal";
import { TableTagsDialog } from "./TableTagsDialog";
import { dependents, tableEdit } from "./tableDocument";
import { useT } from "./texts";

interface DialogProps {
  table: Table;
  onClose(): void;
}

function RenameDialog({ table, onClose }: DialogProps) {
  const [t, common, f, language] = [useT(), useCommon(), useFormat(), useLanguage()];
  const [name, setName] = useState(f.name(table));
  async function rename() {
    const request = await tableEdit(table.name, (old) => ({
      ...old,
      display: { ...old.display, [language]: name.trim() },
    }));
    await write(CatalogService.method.apply, request);
  }
  return (
    <ConfirmDialog
      opened
      title={t("rename")}
      confirmLabel={common("save")}
      disabled={!name.trim()}
      onConfirm={rename}
      onClose={onClose}
    >
      <TextInput
        label={common("name")}
        description={t("rename.help", { name: table.name })}
        data-autofocus
        maxLength={60}
        value={name}
        onChange={({ target }) => setName(target.value)}
      />
    </ConfirmDialog>
  );
}

function DeleteDialog({ table, onClose }: DialogProps) {
  const [t, common, f] = [useT(), useCommon(), useFormat()];
  const lineage = useLineage();
  const documents = lineage.data?.documents ?? [];
  const readersOf = (kind: string, name: string) =>
    documents.find((one) => one.kind === kind && one.name === name)?.readers ?? [];
  // What an upload has proposed, and nothing uses, must not keep the table from being deleted.
  const draft = useBusinessEvents().data?.events.find(
    (event) => isDraftOf(event, table.name) && readersOf("business_event", event.name).length === 0,
  );
  const readers = readersOf("table", table.name).filter(
    ({ kind, name }) => kind !== "business_event" || name !== draft?.name,
  );
  const lost = dependents(documents, readers);
  async function remove() {
    if (draft) await deleteDocument("business_event", draft);
    const progress = await deleteTable(
      table.name,
      lost.tags.map((tag) => tag.name),
    );
    const done = { table: f.name(table), count: progress.peopleRemoved };
    notify(progress.isInTrash ? t("delete.trashed", done) : t("delete.done", done));
    go(paths.sources(), { replace: true });
    refresh(progress.finishedLogIndex);
  }
  return (
    <ConfirmDialog
      opened
      danger
      title={t("delete.title", { table: f.name(table) })}
      confirmLabel={common("delete")}
      disabled={!lineage.data || lost.others.length > 0}
      onConfirm={remove}
      onClose={onClose}
    >
      <Loaded query={lineage} height={64}>
        {() => (
          <Stack gap="sm">
            {lost.others.length === 0 && <Text>{t("delete.help")}</Text>}
            {draft && lost.others.length === 0 && (
              <Text>{t("delete.draft", { event: f.name(draft) })}</Text>
            )}
            <Dependents {...lost} />
          </Stack>
        )}
      </Loaded>
    </ConfirmDialog>
  );
}

const ACTIONS = [
  { key: "rename", Icon: Pencil, Dialog: RenameDialog },
  { key: "tags.title", Icon: Tags, Dialog: TableTagsDialog },
  { key: "convert", Icon: Repeat, Dialog: ConvertDialog },
  { key: "maxAge", Icon: Hourglass, Dialog: MaxAgeDialog },
  { key: "delete", Icon: Trash2, Dialog: DeleteDialog },
] as const;

export function TableActions({ table }: { table: Table }) {
  const [t, { can }] = [useT(), useSession()];
  const [opened, setOpened] = useState<(typeof ACTIONS)[number]>();
  const allowed = {
    rename: can("define"),
    "tags.title": can("define") && table.kind === "attributes",
    convert: can("define") && table.kind !== "reference" && !table.parent,
    maxAge: can("define") && can("load") && table.kind !== "reference" && !table.parent,
    delete: can("define") && can("load"),
  };
  const actions = ACTIONS.filter(({ key }) => allowed[key]);
  if (actions.length === 0) return null;
  return (
    <>
      <Menu position="bottom-end">
        <Menu.Target>
          <ActionIcon variant="default" size={32} aria-label={t("table.actions")}>
            <Ellipsis size={16} />
          </ActionIcon>
        </Menu.Target>
        <Menu.Dropdown>
          {actions.map((action) => (
            <Menu.Item
              key={action.key}
              c={action.key === "delete" ? "var(--danger)" : undefined}
              leftSection={<action.Icon size={16} />}
              onClick={() => setOpened(action)}
            >
              {t(action.key)}
            </Menu.Item>
          ))}
        </Menu.Dropdown>
      </Menu>
      {opened && <opened.Dialog table={table} onClose={() => setOpened(undefined)} />}
    </>
  );
}
