// Saves a form, and runs the tag if it is computed differently now.
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { call, problemOf, refresh, write } from "@/api";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { PolicyService } from "@/api/gen/tagma/catalog/v1/policy_service_pb";
import { TagService } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { ownWritesVisible } from "@/api/readPoint";
import { go, useFragmentValue } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useLanguage } from "@/i18n";
import { useWarningTexts } from "@/i18n/errors";
import { notify, notifyError, notifyWarning } from "@/ui/notify";
import { parseDocument } from "../tags/document";
import type { TagForm } from "./form";
import { nameOf } from "./names";
import { serverSyntax } from "./syntax";
import { useT } from "./texts";
import { toDocument } from "./toDocument";

export function usePublish(form: TagForm, storedJson = "{}") {
  const change = useFragmentValue("change") ?? "";
  const draftId = /^\d+$/.test(change) ? BigInt(change) : undefined;
  const [t, language] = [useT(), useLanguage()];
  const warningTexts = useWarningTexts();
  const [planned, setPlanned] = useState<{ edits: { json: string; revision: bigint }[] }>();
  const [saved, setSaved] = useState(false);

  async function finish() {
    setSaved(true);
    setPlanned(undefined);
    const name = nameOf(form.settings, language);
    if (draftId)
      await write(PolicyService.method.controlChange, { id: draftId, action: "withdraw" }).catch(
        notifyError,
      );
    try {
      // A change of labels or other settings leaves the values as they are.
      await ownWritesVisible();
      const [tag] = (await call(TagService.method.list, { names: [name] })).tags;
      const endsLive = tag?.liveLogIndex !== undefined && !tag.live;
      const isRedefined = endsLive || tag?.stale?.cause === "definition";
      const runs = Boolean(!tag?.newest || tag.failing || isRedefined);
      if (runs) await write(TagService.method.run, { names: [name], noWait: true });
      notify(t(runs ? "published" : "saved", { name: form.settings.display[language] || name }));
    } catch (error) {
      // The definition is saved, and the tag's page offers to run it.
      notifyError(error);
    }
    go(paths.tag(name), { replace: true });
  }

  async function proposal() {
    const document = await toDocument(form, language, serverSyntax);
    if (form.method === "sql" && !document.kind) {
      document.kind = (
        await call(DocumentService.method.previewTag, { json: JSON.stringify(document) })
      ).kind;
    }
    // The form has no fields for the life cycle, which an edit must keep.
    const { status, replaced_by } = parseDocument(storedJson);
    const edits = [
      {
        json: JSON.stringify({ ...document, status, replaced_by }),
        revision: BigInt(form.revision),
      },
    ];
    return { id: draftId, edits };
  }

  const saveDraft = useMutation({
    async mutationFn() {
      const title = form.settings.display[language] || nameOf(form.settings, language);
      const { change } = await write(PolicyService.method.saveChange, {
        ...(await proposal()),
        title,
        draft: true,
      });
      go(paths.change(change?.id ?? ""), { replace: true });
    },
  });

  const submit = useMutation({
    async mutationFn() {
      const { edits } = await proposal();
      // Nothing reads a new tag, so only a change has a plan to review.
      if (form.revision) return setPlanned({ edits });
      const applied = await write(CatalogService.method.apply, { edits });
      for (const warning of warningTexts(applied)) notifyWarning(warning);
      await finish();
    },
    onError: (error) => problemOf(error).kind === "conflict" && refresh(),
  });

  function closePlan() {
    setPlanned(undefined);
    // The plan may have failed because the tag has changed; reading it again shows both versions.
    refresh();
  }
  return { submit, saveDraft, proposal, draftId, planned, saved, finish, closePlan };
}
