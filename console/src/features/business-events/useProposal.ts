// Loads the server's proposal with the user's corrections, and saves it.
import { useMutation } from "@tanstack/react-query";
import { useEffect, useRef, useState } from "react";
import { useRead, useWrite, write } from "@/api";
import {
  type BusinessEventPreview,
  BusinessEventService,
  type ConceptProposal,
} from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import { CatalogService } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { TagService } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { type StatusChoice, withChoice } from "./document";
import { needsAnswer } from "./Questions";

/** What to examine, and what an import has derived from its samples. */
export interface Hints {
  /** The tables of the purchase. With no table at all, the server examines every one. */
  tables: string[];
  conceptTables?: string[];
  answers?: Record<string, string>;
  statuses?: StatusChoice[];
}

/** Whether its figures omit rows whose status has no class. Such an event is not saved. */
export const hasUnclassified = (preview?: BusinessEventPreview) =>
  preview?.statuses.some(({ statusClass }) => statusClass === "unclassified") ?? false;

/** `savesDraft`: a first purchase is saved as unconfirmed, so that the overview has figures. */
export function useProposal(hints: Hints, savesDraft: boolean) {
  const [answers, setAnswers] = useState(hints.answers ?? {});
  const [statuses, setStatuses] = useState(hints.statuses ?? []);
  const { tables, conceptTables } = hints;
  const request = { tables, conceptTables, answers, statuses };
  const query = useRead(BusinessEventService.method.proposeBusinessEvent, request);
  // An answer that the server rejects must not take away the form in which it can be changed.
  const [response, setResponse] = useState(query.data);
  if (query.data && query.data !== response) setResponse(query.data);
  // What the samples suggest may not fit all of the rows.
  if (query.isError && !response && answers === hints.answers) setAnswers({});

  const event = response?.preview?.event;
  const { mutate: saveDraft, isPending: isSaving } = useWrite(CatalogService.method.apply);
  const isDecided = !hasUnclassified(response?.preview) && !needsAnswer(response?.questions ?? []);
  const canSave = savesDraft && isDecided;
  const first = canSave && event?.edit?.revision === 0n ? event.edit : undefined;
  const mayBeFirst = useRef(true);
  useEffect(() => {
    if (first && mayBeFirst.current) saveDraft({ edits: [first] });
    if (event) mayBeFirst.current = false;
  }, [first, event, saveDraft]);
  return {
    query,
    response,
    isBusy: query.isPlaceholderData || isSaving,
    answers,
    statuses,
    answer: (key: string, value: string) => setAnswers({ ...answers, [key]: value }),
    choose: (choice: StatusChoice) => setStatuses(withChoice(statuses, choice)),
  };
}

export function editOf(edit: ConceptProposal["edit"], confirms: boolean) {
  const document = JSON.parse(edit?.json ?? "{}");
  const json = JSON.stringify(confirms ? { ...document, confirmed: true } : document);
  return { json, revision: edit?.revision };
}

/** Computes the new tags among saved concepts, and returns the names of those that failed. */
export function useConceptRun() {
  return useMutation({
    async mutationFn(concepts: ConceptProposal[]) {
      const added = concepts.filter(({ preview, edit }) => !preview && !edit?.revision);
      if (added.length === 0) return [];
      const names = added.map(({ name }) => name);
      return (await write(TagService.method.run, { names })).failures.map(({ tag }) => tag);
    },
  });
}
