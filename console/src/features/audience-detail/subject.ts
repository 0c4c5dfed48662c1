// The audience that the URL names: a saved one, a list, or an expression in the fragment.
import type { UseQueryResult } from "@tanstack/react-query";
import { useRpc } from "@/api";
import { useLists, useSegments } from "@/api/catalog";
import { type Document, DocumentService } from "@/api/gen/tagma/catalog/v1/document_service_pb";
import type { KeptList } from "@/api/gen/tagma/segment/v1/list_service_pb";
import { inList, inSegment, type People } from "@/api/people";
import { useFragmentValue, useParam, usePeopleInUrl } from "@/app/navigation";
import { useFormat } from "@/i18n/format";
import { useT } from "./texts";

export interface Subject {
  kind: "segment" | "frozen" | "list" | "draft";
  /** Of a draft: the title that it was opened with, if any. */
  name: string;
  /** Its value in an `AudienceSelect`. */
  key?: string;
  title: string;
  people: People;
  /** The conditions. An uploaded list has none. */
  definition?: People;
  description?: string;
  owner?: string;
  timezone?: string;
  document?: Document;
  list?: KeptList;
}

/** `subject` is absent while `query` loads, and if nothing has this name. */
export function useSubject(): { name?: string; subject?: Subject; query: UseQueryResult<unknown> } {
  const t = useT();
  const f = useFormat();
  const [segmentName, listName] = [useParam("name"), useParam("list")];
  const [draft, draftTitle = ""] = [usePeopleInUrl(), useFragmentValue("title")];
  const [segments, lists] = [useSegments(), useLists()];
  const segment = segments.data?.segments.find(({ name }) => name === segmentName);
  const list = lists.data?.lists.find(({ name }) => name === listName);
  const documents = useRpc(
    DocumentService.method.getDocuments,
    segment && { kind: "segment", names: [segment.name], metadataOnly: true },
  );

  /** A saved lookalike or a partner audience has a description in place of an expression. */
  function originOf({ origin = "", sourceExpr: expr = "" } = {}) {
    if (origin === "partner") return { description: t("partnerMatch") };
    return {
      definition: expr ? { expr } : undefined,
      description: origin === "lookalike" ? t("lookalikeOf") : undefined,
    };
  }
  function subject(): Subject | undefined {
    if (segment) {
      const { name, description, owner, timezone, tree } = segment;
      return {
        kind: "segment",
        name,
        key: `segment:${name}`,
        title: f.name(segment),
        people: { tree: inSegment(name) },
        definition: tree && { tree },
        description,
        owner,
        timezone,
        document: documents.data?.documents[0],
      };
    }
    if (list) {
      const { name, frozen } = list;
      return {
        kind: frozen ? "frozen" : "list",
        name,
        key: `list:${name}`,
        title: name,
        people: { tree: inList(name) },
        ...originOf(frozen),
        list,
      };
    }
    if (!draft || segmentName || listName) return undefined;
    return {
      kind: "draft",
      name: draftTitle,
      title: draftTitle || t("unsaved"),
      people: draft,
      definition: draft,
    };
  }
  return { name: segmentName ?? listName, subject: subject(), query: listName ? lists : segments };
}
