// The journey that is being edited, with its undo history. It survives a reload.
import { useEffect, useState } from "react";
import { usePurchase } from "@/api/businessEvents";
import type { Campaign } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { useFragment } from "@/app/navigation";
import { record, redo, startHistory, undo } from "@/features/audience-builder/draft";
import { isGraph, type Journey, linked } from "@/features/campaigns/graph";
import { type CampaignSpec, isCampaign } from "@/features/campaigns/spec";
import { DEFAULT_HOLDOUT, DEFAULT_WINDOW } from "@/features/deliveries/spec";
import { useDraft } from "@/features/delivery-form/useDraft";
import { withDefaultHoldout } from "./holdout";

const NEW_CAMPAIGN: CampaignSpec = {
  campaign: "",
  start: { once: true },
  holdout: DEFAULT_HOLDOUT,
  steps: [],
};

const isDraft = (value: unknown) =>
  isCampaign(value) && isGraph(linked(value as CampaignSpec).steps);

/** Consecutive changes in one text field are undone together. */
function typedField(): string | undefined {
  const { activeElement: field } = document;
  return field?.matches("textarea, input:not([type=checkbox], [type=radio], [readonly])")
    ? field.id
    : undefined;
}

export function useJourney(saved: Campaign | undefined) {
  const { purchase } = usePurchase();
  const goal = purchase && { table: purchase.name, within: DEFAULT_WINDOW };
  const [first, store] = useDraft<CampaignSpec>(
    saved ? JSON.parse(saved.json) : { ...NEW_CAMPAIGN, ...(goal && { goal }) },
    isDraft,
  );
  const [history, setHistory] = useState(() => startHistory(linked(first)));
  // A draft keeps the revision that it began with, so that it cannot overwrite a newer change.
  const [stored, storeRevision] = useFragment("revision");
  const [revision] = useState(saved && (/^\d+$/.test(stored) ? BigInt(stored) : saved.revision));
  const { past, present, future } = history;
  const isEdited = past.length + future.length > 0;
  useEffect(() => {
    if (!isEdited) return;
    store(present);
    storeRevision(revision?.toString());
  }, [isEdited, present, revision, store, storeRevision]);
  return {
    journey: present,
    revision,
    set(part: Partial<Journey>) {
      const typing = typedField();
      setHistory((old) => {
        const edited = { ...old.present, ...part };
        const isNew = !saved || saved.state === "draft";
        return record(old, isNew ? withDefaultHoldout(old.present, edited) : edited, { typing });
      });
    },
    undo: past.length > 0 ? () => setHistory(undo) : undefined,
    redo: future.length > 0 ? () => setHistory(redo) : undefined,
  };
}
