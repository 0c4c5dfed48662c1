// Dragging cards, groups and palette entries with a pointer or the keyboard.
import {
  type Active,
  type Announcements,
  type ClientRect,
  type CollisionDetection,
  DndContext,
  type DragEndEvent,
  DragOverlay,
  type DroppableContainer,
  type KeyboardCoordinateGetter,
  KeyboardSensor,
  type Modifier,
  type Over,
  PointerSensor,
  useSensor,
  useSensors,
} from "@dnd-kit/core";
import { getEventCoordinates } from "@dnd-kit/utilities";
import { Portal } from "@mantine/core";
import { type ReactNode, useMemo, useRef, useState } from "react";
import classes from "./cards/Cards.module.css";
import { useActions } from "./context";
import { type DropZone, zoneAfter, zoneAt } from "./dropTargets";
import { move, type Target } from "./model/edit";
import type { ConditionNode } from "./model/types";
import { findPlace, idsWithin } from "./model/walk";
import { nodeWords } from "./sentences";
import { useVocabulary } from "./vocabulary";

/** The `data` of a draggable: a node of the tree, or a palette entry that creates one. */
export type Dragged = { node: ConditionNode } | { create: () => ConditionNode; label: string };

const dragged = (active: Active) => active.data.current as Dragged;
const targetOf = (over: Over | DroppableContainer) => over.data.current?.target as Target;
const POINTER = { activationConstraint: { distance: 4 } };

/** Keeps the label beside the pointer, where it does not hide the drop indicator. */
const besidePointer: Modifier = ({ activatorEvent, draggingNodeRect, transform }) => {
  const start = activatorEvent && getEventCoordinates(activatorEvent);
  if (!start || !draggingNodeRect) return transform;
  const [x, y] = [start.x - draggingNodeRect.left + 12, start.y - draggingNodeRect.top + 12];
  return { ...transform, x: transform.x + x, y: transform.y + y };
};

export function DragScope({ children }: { children: ReactNode }) {
  const [actions, v] = [useActions(), useVocabulary()];
  const [label, setLabel] = useState<string>();
  const keyboardZone = useRef<DropZone["id"]>(undefined);

  const { collide, keyboard } = useMemo(() => {
    function zones(
      active: Active,
      containers: DroppableContainer[],
      rects: Map<DropZone["id"], ClientRect>,
    ) {
      const data = dragged(active);
      const own = data && "node" in data ? idsWithin(data.node) : undefined;
      return containers.flatMap((container): DropZone[] => {
        const [target, rect] = [targetOf(container), rects.get(container.id)];
        const inside = own?.has("group" in target ? target.group : target.beside);
        return rect && !inside ? [{ id: container.id, target, rect }] : [];
      });
    }
    const collide: CollisionDetection = ({
      active,
      droppableContainers,
      droppableRects,
      pointerCoordinates,
    }) => {
      const id = pointerCoordinates
        ? zoneAt(zones(active, droppableContainers, droppableRects), pointerCoordinates)?.id
        : keyboardZone.current;
      return id === undefined ? [] : [{ id }];
    };
    const coordinateGetter: KeyboardCoordinateGetter = (event, { context }) => {
      const { active, collisionRect, droppableContainers, droppableRects } = context;
      if (!active || !collisionRect || !["ArrowDown", "ArrowUp"].includes(event.code))
        return undefined;
      event.preventDefault();
      const root = actions.current();
      const useful = zones(active, droppableContainers.getEnabled(), droppableRects).filter(
        ({ target }) => move(root, String(active.id), target) !== root,
      );
      const from = useful.find(({ id }) => id === keyboardZone.current)?.rect ?? collisionRect;
      const next = zoneAfter(
        useful,
        from.top + from.height / 2,
        event.code === "ArrowDown" ? 1 : -1,
      );
      keyboardZone.current = next?.id ?? keyboardZone.current;
      return next && { x: next.rect.left + 32, y: next.rect.top + next.rect.height / 2 + 8 };
    };
    return { collide, keyboard: { coordinateGetter, scrollBehavior: "auto" as const } };
  }, [actions]);
  const sensors = useSensors(
    useSensor(PointerSensor, POINTER),
    useSensor(KeyboardSensor, keyboard),
  );

  function nameOf(active: Active): string {
    const data = dragged(active);
    return "node" in data ? nodeWords(v, data.node) : data.label;
  }
  function placeWords(target: Target): string {
    const root = actions.current();
    if ("group" in target)
      return v.t(target.group === root.id ? "drag.top" : "drag.nested", {
        position: target.index + 1,
      });
    const other = findPlace(root, target.beside)?.node;
    return v.t("drag.beside", { name: other && nodeWords(v, other) });
  }
  const announcements: Announcements = {
    onDragStart: ({ active }) => v.t("drag.start", { name: nameOf(active) }),
    onDragOver: ({ over }) => (over ? placeWords(targetOf(over)) : undefined),
    onDragEnd: ({ over }) => v.t(over ? "drag.end" : "drag.cancel"),
    onDragCancel: () => v.t("drag.cancel"),
  };

  function finish() {
    keyboardZone.current = undefined;
    setLabel(undefined);
  }
  function drop({ active, over }: DragEndEvent) {
    finish();
    if (!over) return;
    const data = dragged(active);
    if ("create" in data) actions.add(data.create(), targetOf(over));
    else actions.apply((root) => move(root, data.node.id, targetOf(over)));
  }

  return (
    <DndContext
      sensors={sensors}
      collisionDetection={collide}
      accessibility={{ announcements, screenReaderInstructions: { draggable: v.t("drag.help") } }}
      onDragStart={({ active }) => setLabel(nameOf(active))}
      onDragEnd={drop}
      onDragCancel={finish}
    >
      {children}
      <Portal>
        <DragOverlay
          dropAnimation={null}
          modifiers={[besidePointer]}
          style={{ pointerEvents: "none" }}
        >
          {label !== undefined && <div className={classes.ghost}>{label}</div>}
        </DragOverlay>
      </Portal>
    </DndContext>
  );
}
