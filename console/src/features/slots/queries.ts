// The saved slots, and the live counts of a slot.
import { useDebouncedValue } from "@mantine/hooks";
import { call, useLoad, useRpc } from "@/api";
import { SlotService } from "@/api/gen/tagma/slot/v1/slot_service_pb";
import { useSession } from "@/api/session";
import { type Draft, documentOf, isComplete } from "./draft";

const PAUSE_MS = 400;

export const useSlots = () => useRpc(SlotService.method.listSlots, {});

/** A slot decides for all people, so a user with a row scope cannot define one. */
export function useCanDefine(): boolean {
  const { can, scope } = useSession();
  return can("deliver") && !scope;
}

/** What the server is asked about: the draft after a pause in typing, or else the saved slot. */
export function useSubject(draft: Draft, savedName: string | undefined) {
  const current = JSON.stringify({
    name: savedName,
    json: savedName ? undefined : JSON.stringify(documentOf(draft)),
    // The IDs of the offers, in the order of that document.
    ids: draft.offers.map(({ id }) => id).toSorted((a, b) => (savedName ? a - b : 0)),
    isComplete: isComplete(draft),
  });
  const [paused] = useDebouncedValue(current, PAUSE_MS);
  const subject: { name?: string; json?: string; ids: number[]; isComplete: boolean } =
    JSON.parse(paused);
  return { ...subject, isStale: paused !== current };
}
export type Subject = ReturnType<typeof useSubject>;

export function useCounts({ name, json, ids, isComplete }: Subject) {
  const { can } = useSession();
  return useLoad(
    ["slot counts", name, json, ids],
    async ({ signal }) => {
      const slot = await call(SlotService.method.previewSlot, { name, json }, { signal });
      // By ID, so that the previous numbers stay with their offers during a move.
      return { slot, offers: new Map(ids.map((id, index) => [id, slot.offers[index]])) };
    },
    { enabled: isComplete && can("count") },
  );
}
