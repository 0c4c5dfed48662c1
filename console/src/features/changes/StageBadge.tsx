// The state of a change request, or the stage of a tag's life cycle.
import { Badge } from "@mantine/core";
import { useT } from "./texts";

const COLORS = {
  draft: "gray",
  in_review: "yellow",
  published: "green",
  rejected: "red",
  withdrawn: "gray",
  deprecated: "yellow",
  retired: "gray",
};

const isKnown = (stage: string): stage is keyof typeof COLORS => Object.hasOwn(COLORS, stage);

export function StageBadge({ stage }: { stage: string }) {
  const t = useT();
  return isKnown(stage) ? <Badge color={COLORS[stage]}>{t(`state.${stage}`)}</Badge> : stage;
}
