// Queries that are saved on the server as views.
import { ActionIcon, Group, Text, TextInput, UnstyledButton } from "@mantine/core";
import { Trash2 } from "lucide-react";
import { useState } from "react";
import { newId, useRpc, write } from "@/api";
import { deleteDocument } from "@/api/documents";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { type Document, DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { useSession } from "@/api/session";
import { useCommon, useLanguage } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Loaded } from "@/ui/Loaded";
import { notify } from "@/ui/notify";
import classes from "./Sql.module.css";
import { useT } from "./texts";

interface SavedQuery {
  document: Document;
  keys: { display?: Record<string, string>; sql: string };
  label: string;
}

function useSavedQueries() {
  const f = useFormat();
  const views = useRpc(DocumentService.method.getDocuments, { kind: "view" });
  const queries = (views.data?.documents ?? []).flatMap((document): SavedQuery[] => {
    const keys = JSON.parse(document.json);
    return keys.sql
      ? [{ document, keys, label: f.name({ name: document.name, display: keys.display }) }]
      : [];
  });
  return { views, queries: queries.sort((a, b) => a.label.localeCompare(b.label)) };
}

export function SavedQueries({ onOpen }: { onOpen(sql: string): void }) {
  const [t, common, { can }, { views, queries }] = [
    useT(),
    useCommon(),
    useSession(),
    useSavedQueries(),
  ];
  const [doomed, setDoomed] = useState<SavedQuery>();
  const row = (query: SavedQuery) => (
    <Group key={query.document.name} gap={0} wrap="nowrap">
      <UnstyledButton
        className={classes.row}
        title={query.keys.sql}
        onClick={() => onOpen(query.keys.sql)}
      >
        <Text span truncate>
          {query.label}
        </Text>
      </UnstyledButton>
      {can("define_segments") && query.document.origin === "console" && (
        <ActionIcon
          aria-label={t("delete.label", { name: query.label })}
          onClick={() => setDoomed(query)}
        >
          <Trash2 size={14} />
        </ActionIcon>
      )}
    </Group>
  );
  return (
    <div className={classes.scroll}>
      <Loaded query={views}>
        {() =>
          queries.length > 0 ? (
            queries.map(row)
          ) : (
            <Text c="dimmed" p="xs">
              {t("saved.none")}
            </Text>
          )
        }
      </Loaded>
      {doomed && (
        <ConfirmDialog
          opened
          danger
          title={t("delete.label", { name: doomed.label })}
          confirmLabel={common("delete")}
          onClose={() => setDoomed(undefined)}
          onConfirm={() => deleteDocument("view", doomed.document)}
        >
          {t("delete.text")}
        </ConfirmDialog>
      )}
    </div>
  );
}

export function SaveQueryDialog({ sql, onClose }: { sql: string; onClose(): void }) {
  const [t, common, language, { queries }] = [
    useT(),
    useCommon(),
    useLanguage(),
    useSavedQueries(),
  ];
  const [text, setText] = useState("");
  const name = text.trim();
  const replaced = queries.find(
    ({ label, document }) => label === name && document.origin === "console",
  );
  async function save() {
    const keys = replaced?.keys ?? {
      view: `query_${newId().slice(0, 8)}`,
      display: { [language]: name },
    };
    const edit = { json: JSON.stringify({ ...keys, sql }), revision: replaced?.document.revision };
    await write(CatalogService.method.apply, { edits: [edit] });
    notify(t("save.done", { name }));
  }
  return (
    <ConfirmDialog
      opened
      title={t("save.title")}
      confirmLabel={common("save")}
      disabled={name === ""}
      onConfirm={save}
      onClose={onClose}
    >
      <TextInput
        data-autofocus
        label={common("name")}
        value={text}
        onChange={(event) => setText(event.currentTarget.value)}
      />
      {replaced && (
        <Text size="xs" c="var(--warning)" mt={4}>
          {t("save.replaces")}
        </Text>
      )}
    </ConfirmDialog>
  );
}
