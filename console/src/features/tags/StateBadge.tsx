// The state of a tag, if it needs attention.
import { Badge } from "@mantine/core";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { stateOf } from "./catalogue";
import { useT } from "./texts";

export function StateBadge({ tag }: { tag: Tag }) {
  const t = useT();
  const state = stateOf(tag);
  if (state === "published") return tag.live ? <Badge color="green">{t("live")}</Badge> : null;
  return <Badge color={state === "failing" ? "red" : "gray"}>{t(`state.${state}`)}</Badge>;
}
