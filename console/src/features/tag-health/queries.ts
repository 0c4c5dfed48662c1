// The health of tags, reloaded until the server has measured all of them.
import { useRpc } from "@/api";
import { TagHealthService } from "@/api/gen/tagma/tag/v1/tag_health_service_pb";
import type { Session } from "@/api/session";

const POLL_MS = 3000;

/** Health describes all people, so a row scope rules it out. */
export const seesHealth = (session: Session) => session.can("count") && !session.scope;

/** No names: all tags. `undefined`: nothing is loaded. */
export function useHealth(names: string[] | undefined) {
  return useRpc(TagHealthService.method.listHealth, names && { names }, {
    refetchInterval: ({ state }) => (state.data?.unmeasuredTags ? POLL_MS : false),
  });
}
