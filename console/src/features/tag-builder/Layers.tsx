// The layers of a rule-based tag, which are ordered by dragging or from their menus.
import {
  type Announcements,
  type CollisionDetection,
  closestCenter,
  DndContext,
  type KeyboardCoordinateGetter,
  KeyboardSensor,
  PointerSensor,
  pointerWithin,
  useSensor,
  useSensors,
} from "@dnd-kit/core";
import {
  arrayMove,
  SortableContext,
  useSortable,
  verticalListSortingStrategy,
} from "@dnd-kit/sortable";
import { CSS } from "@dnd-kit/utilities";
import { ActionIcon, Button, Group, Menu, Text } from "@mantine/core";
import { Ellipsis, GripVertical, Plus } from "lucide-react";
import { type ReactNode, useState } from "react";
import { ConditionEditor, fromExpression, toExpression } from "@/conditions";
import { useCommon } from "@/i18n";
import { PeopleCount } from "@/ui/PeopleCount";
import classes from "./Builder.module.css";
import type { FormProps } from "./Field";
import { type Layer, newLayer } from "./form";
import { assignedPeople, shadowedPeople } from "./layerPeople";
import type { Preview } from "./preview";
import { useT } from "./texts";
import { ValueInput } from "./ValueInput";

/** Layers differ in height, so the keyboard steps from one's centre to the next one's. */
const nextLayer: KeyboardCoordinateGetter = (
  event,
  { context: { active, over, collisionRect, droppableRects } },
) => {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.code];
  if (!step || !active || !collisionRect) return undefined;
  event.preventDefault();
  const ids: string[] = active.data.current?.sortable.items ?? [];
  const target = droppableRects.get(ids[ids.indexOf(String((over ?? active).id)) + step] ?? "");
  return (
    target && { x: collisionRect.left, y: target.top + (target.height - collisionRect.height) / 2 }
  );
};

const layerAt: CollisionDetection = (positions) => {
  const underPointer = pointerWithin(positions);
  return underPointer.length > 0 ? underPointer : closestCenter(positions);
};

const POINTER = { activationConstraint: { distance: 4 } };
const KEYBOARD = { coordinateGetter: nextLayer, scrollBehavior: "auto" } as const;

function LayerCounts({
  id,
  position,
  preview,
}: {
  id: string;
  position: number;
  preview?: Preview;
}) {
  const [t, common] = [useT(), useCommon()];
  const layers = preview?.form.rules.layers ?? [];
  const index = layers.findIndex((layer) => layer.id === id);
  const counts = preview?.response.rules?.rules[index];
  if (!counts) return null;
  const conditions = layers.map(({ condition }) => toExpression(condition));
  const shadowed = counts.matched - counts.assigned;
  const taken = (
    <PeopleCount
      count={shadowed}
      people={{ tree: shadowedPeople(conditions, index) }}
      title={t("layer.shadowedTitle", { position })}
    >
      {common("people", { count: shadowed })}
    </PeopleCount>
  );
  return (
    <>
      {shadowed > 0n && (
        <Text span size="xs" c="dimmed">
          {t.rich("layer.shadowed", { people: taken })}
        </Text>
      )}
      <Text span fw={600} data-assigned>
        <PeopleCount
          count={counts.assigned}
          people={{ tree: assignedPeople(conditions, index) }}
          title={t("layer", { position })}
        >
          {common("people", { count: counts.assigned })}
        </PeopleCount>
      </Text>
    </>
  );
}

interface CardProps {
  layer: Layer;
  position: number;
  kind: string;
  preview?: Preview;
  menu: ReactNode;
  onChange(layer: Layer): void;
}

function LayerCard({ layer, position, kind, preview, menu, onChange }: CardProps) {
  const t = useT();
  const drag = useSortable({ id: layer.id, attributes: { roleDescription: t("drag.role") } });
  const style = {
    transform: CSS.Translate.toString(drag.transform && { ...drag.transform, x: 0 }),
    transition: drag.transition,
  };
  return (
    <li
      ref={drag.setNodeRef}
      style={style}
      className={classes.layer}
      data-dragging={drag.isDragging || undefined}
      aria-label={t("layer", { position })}
    >
      <div className={classes.layerHeader}>
        <ActionIcon
          ref={drag.setActivatorNodeRef}
          className={classes.grip}
          {...drag.attributes}
          {...drag.listeners}
          aria-label={t("layer.drag", { position })}
        >
          <GripVertical size={16} />
        </ActionIcon>
        <Text span c="dimmed">
          {position}
        </Text>
        <ValueInput
          kind={kind}
          aria-label={t("layer.value", { position })}
          placeholder={t("layer.placeholder")}
          value={layer.value}
          onChange={(value) => onChange({ ...layer, value })}
        />
        <Group gap="sm" ml="auto">
          <LayerCounts id={layer.id} position={position} preview={preview} />
        </Group>
        <Menu>
          <Menu.Target>
            <ActionIcon aria-label={t("layer.actions", { position })}>
              <Ellipsis size={16} />
            </ActionIcon>
          </Menu.Target>
          <Menu.Dropdown>{menu}</Menu.Dropdown>
        </Menu>
      </div>
      <div className={classes.layerBody}>
        <ConditionEditor
          compact
          ranking={false}
          value={layer.condition}
          onChange={(condition) => onChange({ ...layer, condition })}
        />
      </div>
    </li>
  );
}

export function Layers({ form, onChange, preview }: FormProps & { preview?: Preview }) {
  const [t, common] = [useT(), useCommon()];
  const { layers, otherwise } = form.rules;
  const [removed, setRemoved] = useState<{ layer: Layer; index: number }>();
  const sensors = useSensors(
    useSensor(PointerSensor, POINTER),
    useSensor(KeyboardSensor, KEYBOARD),
  );
  const set = (next: Layer[]) => onChange({ ...form, rules: { otherwise, layers: next } });
  const indexOf = (id: string | number) => layers.findIndex((layer) => layer.id === id);
  const place = (id: string | number) =>
    t("drag.over", { position: indexOf(id) + 1, total: layers.length });
  const announcements: Announcements = {
    onDragStart: ({ active }) => place(active.id),
    onDragOver: ({ over }) => (over ? place(over.id) : undefined),
    onDragEnd: ({ over }) =>
      over ? t("drag.end", { position: indexOf(over.id) + 1 }) : t("drag.cancel"),
    onDragCancel: () => t("drag.cancel"),
  };
  function remove(layer: Layer, index: number) {
    setRemoved({ layer, index });
    set(layers.toSpliced(index, 1));
  }
  function restore({ layer, index }: NonNullable<typeof removed>) {
    setRemoved(undefined);
    set(layers.toSpliced(index, 0, layer));
  }
  const menu = (layer: Layer, index: number) => (
    <>
      <Menu.Item disabled={index === 0} onClick={() => set(arrayMove(layers, index, index - 1))}>
        {t("layer.up")}
      </Menu.Item>
      <Menu.Item
        disabled={index === layers.length - 1}
        onClick={() => set(arrayMove(layers, index, index + 1))}
      >
        {t("layer.down")}
      </Menu.Item>
      <Menu.Item
        onClick={() =>
          set(
            layers.toSpliced(index + 1, 0, {
              ...newLayer(),
              condition: fromExpression(toExpression(layer.condition)),
            }),
          )
        }
      >
        {common("duplicate")}
      </Menu.Item>
      <Menu.Item color="red" onClick={() => remove(layer, index)}>
        {common("delete")}
      </Menu.Item>
    </>
  );
  return (
    <>
      <DndContext
        sensors={sensors}
        collisionDetection={layerAt}
        accessibility={{ announcements, screenReaderInstructions: { draggable: t("drag.help") } }}
        onDragEnd={({ active, over }) =>
          over && set(arrayMove(layers, indexOf(active.id), indexOf(over.id)))
        }
      >
        <SortableContext items={layers} strategy={verticalListSortingStrategy}>
          <ol className={classes.layers} aria-label={t("layers")}>
            {layers.map((layer, index) => (
              <LayerCard
                key={layer.id}
                layer={layer}
                position={index + 1}
                kind={form.kind}
                preview={preview}
                menu={menu(layer, index)}
                onChange={(next) => set(layers.with(index, next))}
              />
            ))}
          </ol>
        </SortableContext>
      </DndContext>
      <Group gap="xs">
        <Button
          variant="default"
          leftSection={<Plus size={16} />}
          onClick={() => set([...layers, newLayer()])}
        >
          {t("layer.add")}
        </Button>
        {removed && (
          <Group role="status" gap={4}>
            <Text span c="dimmed">
              {t("layer.removed")}
            </Text>
            <Button variant="subtle" size="compact-sm" onClick={() => restore(removed)}>
              {common("undo")}
            </Button>
          </Group>
        )}
        <Text span c="dimmed" ml="auto">
          {t("otherwise")}
        </Text>
        <ValueInput
          kind={form.kind}
          aria-label={t("otherwise")}
          placeholder={t("otherwise.placeholder")}
          value={otherwise}
          onChange={(value) => onChange({ ...form, rules: { layers, otherwise: value } })}
        />
      </Group>
    </>
  );
}
