// Decides where a dragged condition would land, for a pointer and for the arrow keys.
import type { ClientRect } from "@dnd-kit/core";
import type { Target } from "./model/edit";

export interface DropZone {
  id: string | number;
  target: Target;
  rect: ClientRect;
}

/** The share of a card's height, around its middle, in which a drop groups the two. */
const GROUPING_BAND = 0.4;
/** How far beside the cards a pointer can be. Further away, a drop does nothing. */
const REACH_PX = 56;

const middle = ({ rect }: DropZone) => rect.top + rect.height / 2;

export function zoneAt(
  zones: DropZone[],
  { x, y }: { x: number; y: number },
): DropZone | undefined {
  const distance = (zone: DropZone) => Math.abs(middle(zone) - y);
  const near = zones.filter(({ rect }) => x >= rect.left - REACH_PX && x <= rect.right + REACH_PX);
  const card = near.find(
    (zone) => "beside" in zone.target && distance(zone) <= (zone.rect.height * GROUPING_BAND) / 2,
  );
  return (
    card ??
    near.filter((zone) => "group" in zone.target).sort((a, b) => distance(a) - distance(b))[0]
  );
}

/** The nearest zone above or below the height `y`. */
export function zoneAfter(zones: DropZone[], y: number, direction: 1 | -1): DropZone | undefined {
  const ahead = (zone: DropZone) => (middle(zone) - y) * direction;
  return zones.filter((zone) => ahead(zone) > 1).sort((a, b) => ahead(a) - ahead(b))[0];
}
