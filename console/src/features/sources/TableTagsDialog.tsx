// Makes tags of the columns of a customer table that have none yet.
import { Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useRpc, write } from "@/api";
import { useTags } from "@/api/catalog";
import { CatalogService, type Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { QualityService } from "@/api/gen/tagma/ingest/v1/quality_service_pb";
import { UploadService } from "@/api/gen/tagma/ingest/v1/upload_service_pb";
import { useLanguage } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { Loaded } from "@/ui/Loaded";
import { notify } from "@/ui/notify";
import { ColumnTagFields } from "./ColumnTagFields";
import { offeredTags, type TagChoice, tagDocuments } from "./columnTags";
import { untaggedColumns } from "./mapping";
import { useT } from "./texts";

export function TableTagsDialog({ table, onClose }: { table: Table; onClose(): void }) {
  const [t, f, language] = [useT(), useFormat(), useLanguage()];
  const tags = useTags();
  const quality = useRpc(QualityService.method.listQuality, { table: table.name });
  const [choices, setChoices] = useState<Record<string, TagChoice>>();
  const profile = quality.data?.loads[0]?.profile;
  const profileOf = (name: string) => profile?.columns.find((one) => one.name === name);
  const sampled = table.columns.map(({ name, type }) => {
    const { nulls = 0n, distinct = 0n } = profileOf(name) ?? {};
    return { name, type, valueCount: (profile?.rows ?? 0n) - nulls, distinctCount: distinct };
  });
  const proposal = useRpc(
    UploadService.method.proposeImport,
    quality.isPending ? undefined : { samples: [{ source: table.name, columns: sampled }] },
  );
  const isProposing = !proposal.data || proposal.isPlaceholderData;
  const columns = untaggedColumns(table, tags.data?.tags ?? []).map((column) => ({
    name: column.name,
    header: f.name(column),
    type: column.type,
    samples: profileOf(column.name)?.top.map(({ value }) => value) ?? [],
    meaning: proposal.data?.columns.find(({ name }) => name === column.name)?.meaning,
  }));
  const offered = offeredTags(columns, choices);
  const taken = tags.data?.tags.map(({ name }) => name) ?? [];
  const context = { table: table.name, folder: f.name(table), language, taken };
  const edits = tagDocuments(offered, context).map((json) => ({ json }));
  async function create() {
    await write(CatalogService.method.apply, { edits });
    notify(t("tags.created", { count: edits.length }));
  }
  return (
    <ConfirmDialog
      opened
      title={t("tags.title")}
      confirmLabel={t("tags.create")}
      disabled={!tags.data || isProposing || edits.length === 0}
      proposal={{ edits }}
      onConfirm={create}
      onClose={onClose}
    >
      <ErrorNotice error={proposal.error} onRetry={proposal.refetch} />
      <Loaded query={tags}>
        {() => (
          <Stack gap="sm">
            <Text c="dimmed">{t(offered.length > 0 ? "tags.help" : "tags.none")}</Text>
            <ColumnTagFields offered={offered} choices={choices} onChange={setChoices} />
          </Stack>
        )}
      </Loaded>
    </ConfirmDialog>
  );
}
