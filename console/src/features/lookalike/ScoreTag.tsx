// The parts of a tag's page for a `lookalike` tag: its definition, its model and its editor.
import { Button, Stack, TextInput } from "@mantine/core";
import { useState } from "react";
import { useRead, write } from "@/api";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { Document } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { LookalikeService } from "@/api/gen/tagma/insight/v1/lookalike_service_pb";
import { TagService } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { ExpressionWords } from "@/conditions";
import { useCommon } from "@/i18n";
import { ConfirmDialog } from "@/ui/ConfirmDialog";
import { Loaded } from "@/ui/Loaded";
import { notifyError } from "@/ui/notify";
import { ModelSelect, TagsSelect, useTagNames } from "./inputs";
import { ModelReport } from "./ModelReport";
import { ModelWarnings } from "./ModelWarnings";
import { type LookalikeKeys, modelOf, type Spec } from "./model";
import { useT } from "./texts";

export function useLookalikeFacts(keys?: LookalikeKeys) {
  const [t, common, names] = [useT(), useCommon(), useTagNames()];
  if (!keys) return [];
  return [
    { label: t("source"), value: <ExpressionWords text={keys.source} /> },
    { label: t("model"), value: t(`model.${modelOf(keys.model)}`) },
    { label: t("includeSource"), value: common(keys.include_source ? "yes" : "no") },
    { label: t("tags"), value: names(keys.tags) },
  ];
}

export function ScoreTagModel({ name }: { name: string }) {
  const spec: Spec = { source: { case: "scoreTag", value: name } };
  const [t, query] = [useT(), useRead(LookalikeService.method.lookalike, { spec })];
  return (
    <Loaded query={query}>
      {(found) => (
        <Stack>
          <ModelWarnings found={found} />
          <ModelReport title={t("current")} spec={spec} found={found} />
        </Stack>
      )}
    </Loaded>
  );
}

export function EditScoreTag({ saved }: { saved: Document }) {
  const [common, [edited, setEdited]] = [useCommon(), useState<Document>()];
  return (
    <>
      <Button onClick={() => setEdited(saved)}>{common("edit")}</Button>
      {edited && <EditDialog saved={edited} onClose={() => setEdited(undefined)} />}
    </>
  );
}

function EditDialog({ saved, onClose }: { saved: Document; onClose(): void }) {
  const [t, common] = [useT(), useCommon()];
  const [keys, setKeys] = useState<{ lookalike: LookalikeKeys; schedule?: string }>(
    JSON.parse(saved.json),
  );
  const set = (changes: Partial<LookalikeKeys>) =>
    setKeys({ ...keys, lookalike: { ...keys.lookalike, ...changes } });
  const edits = [{ json: JSON.stringify(keys), revision: saved.revision }];
  async function save() {
    await write(CatalogService.method.apply, { edits });
    await write(TagService.method.run, { names: [saved.name], noWait: true }).catch(notifyError);
  }
  return (
    <ConfirmDialog
      opened
      onClose={onClose}
      title={t("edit")}
      confirmLabel={common("save")}
      disabled={keys.lookalike.tags.length === 0}
      onConfirm={save}
      proposal={{ edits }}
    >
      <Stack>
        <ModelSelect value={keys.lookalike.model} onChange={(model) => set({ model })} />
        <TextInput
          label={t("schedule")}
          value={keys.schedule ?? ""}
          onChange={(event) =>
            setKeys({ ...keys, schedule: event.currentTarget.value || undefined })
          }
        />
        <TagsSelect
          label={t("tags")}
          value={keys.lookalike.tags}
          onChange={(tags) => set({ tags })}
        />
      </Stack>
    </ConfirmDialog>
  );
}
