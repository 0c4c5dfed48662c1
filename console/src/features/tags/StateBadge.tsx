// The state of a tag, if it needs attention.
import { Badge } from "@mantine/core";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { stateOf } from "./catalogue";
import { useT } from "./texts";

const COLORS = { updating: "blue", stale: "yellow", failing: "red", neverRun: "gray" };

export function StateBadge({ tag }: { tag: Tag }) {
  const t = useT();
  const state = stateOf(tag);
  if (state === "published") return tag.live ? <Badge color="green">{t("live")}</Badge> : null;
  return <Badge color={COLORS[state]}>{t(`state.${state}`)}</Badge>;
}
