// Saves a form and starts the tag's first run with the new definition.
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { call, problemOf, refresh, write } from "@/api";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { TagService } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { go } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useLanguage } from "@/i18n";
import { notify, notifyError } from "@/ui/notify";
import type { TagForm } from "./form";
import { nameOf } from "./names";
import { serverSyntax } from "./syntax";
import { useT } from "./texts";
import { toDocument } from "./toDocument";

export function usePublish(form: TagForm) {
  const [t, language] = [useT(), useLanguage()];
  const [planned, setPlanned] = useState<{ edits: { json: string; revision: bigint }[] }>();
  const [saved, setSaved] = useState(false);

  async function finish() {
    setSaved(true);
    setPlanned(undefined);
    const name = nameOf(form.settings, language);
    try {
      await write(TagService.method.run, { names: [name], noWait: true });
      notify(t("published", { name: form.settings.display[language] || name }));
    } catch (error) {
      // The definition is saved, and the tag's page offers to run it.
      notifyError(error);
    }
    go(paths.tag(name), { replace: true });
  }

  const submit = useMutation({
    async mutationFn() {
      const document = await toDocument(form, language, serverSyntax);
      if (form.method === "sql" && !document.kind) {
        document.kind = (
          await call(DocumentService.method.previewTag, { json: JSON.stringify(document) })
        ).kind;
      }
      const edits = [{ json: JSON.stringify(document), revision: BigInt(form.revision) }];
      // Nothing reads a new tag, so only a change has a plan to review.
      if (form.revision) return setPlanned({ edits });
      await write(CatalogService.method.apply, { edits });
      await finish();
    },
    onError: (error) => problemOf(error).kind === "conflict" && refresh(),
  });

  function closePlan() {
    setPlanned(undefined);
    // The plan may have failed because the tag has changed; reading it again shows both versions.
    refresh();
  }
  return { submit, planned, saved, finish, closePlan };
}
