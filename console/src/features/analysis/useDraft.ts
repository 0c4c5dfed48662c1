// The form of an analysis: the draft in the URL, else the saved view that it names, else a new one.
import { useMemo } from "react";
import { useLoad, useRpc } from "@/api";
import { type Document, DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import { setFragment, useFragmentJson, useFragmentValue } from "@/app/navigation";
import { useFormat } from "@/i18n/format";
import type { Analysis, ViewKeys } from "./analysis";

export interface SavedView {
  document: Document;
  keys: ViewKeys;
  title: string;
}

/** Shows a saved view or, without a name, a new analysis. Back returns to the draft. */
export function openView(name?: string): void {
  setFragment({ view: name, form: undefined, revision: undefined }, { push: true });
}

export function useDraft<Form>(analysis: Analysis<Form>) {
  const f = useFormat();
  const [name, revision] = [useFragmentValue("view"), useFragmentValue("revision")];
  const [edited] = useFragmentJson<Form | undefined>("form", undefined, analysis.isForm);
  const documents = useRpc(DocumentService.method.getDocuments, { kind: "view" });
  const all = useMemo(
    () =>
      (documents.data?.documents ?? []).map((document): SavedView => {
        const keys: ViewKeys = JSON.parse(document.json);
        return { document, keys, title: f.name({ name: document.name, display: keys.display }) };
      }),
    [documents.data, f],
  );
  const views = all.filter(({ keys }) => keys[analysis.kind]);
  const view = views.find(({ document }) => document.name === name);
  const saved = useLoad(
    ["view form", view?.keys],
    async () => view && (await analysis.fromView(view.keys)),
    {
      enabled: view !== undefined,
    },
  );

  // The revision that the user's changes are based on.
  const base = (edited && revision) || view?.document.revision.toString();
  return {
    /** Undefined while the view loads, and if it does not exist. */
    form: edited ?? (name ? saved.data : analysis.initial),
    setForm: (form: Form, options?: { push?: boolean }) =>
      setFragment({ form: JSON.stringify(form), revision: base }, options),
    isEdited: edited !== undefined,
    /** True if another user has changed the view since this draft began. */
    isOvertaken: view !== undefined && base !== view.document.revision.toString(),
    name,
    view,
    views,
    /** The names of views of all kinds. */
    taken: all.map(({ document }) => document.name),
    documents,
    saved,
  };
}

export type Draft<Form> = ReturnType<typeof useDraft<Form>>;
