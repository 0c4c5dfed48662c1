// The grid of tiles. While it is edited, they move and resize by pointer, keyboard or menu.
import { DndContext, PointerSensor, pointerWithin, useSensor, useSensors } from "@dnd-kit/core";
import { arrayMove, SortableContext, useSortable } from "@dnd-kit/sortable";
import { ActionIcon, Menu, VisuallyHidden } from "@mantine/core";
import { Ellipsis, GripVertical, MoveDiagonal2 } from "lucide-react";
import { type CSSProperties, type KeyboardEvent, type PointerEvent, useRef, useState } from "react";
import classes from "./Dashboard.module.css";
import type { Filters } from "./Filters";
import { TileCard } from "./TileCard";
import { useTargets } from "./targets";
import { useT } from "./texts";
import { clamped, keyOf, type Size, subjectOf, type Tile } from "./tiles";

/** As in the style sheet. */
const [COLUMNS, ROW_PX, GAP_PX] = [12, 160, 16];

const ARROWS: Record<string, Size> = {
  ArrowLeft: { width: -1, height: 0 },
  ArrowRight: { width: 1, height: 0 },
  ArrowUp: { width: 0, height: -1 },
  ArrowDown: { width: 0, height: 1 },
};

const SIZES = {
  small: { width: 3, height: 1 },
  medium: { width: 6, height: 2 },
  wide: { width: 12, height: 2 },
  large: { width: 12, height: 3 },
} as const;

interface Props {
  tiles: Tile[];
  filters: Filters;
  /** Absent: the layout is not being edited. */
  onChange?(tiles: Tile[]): void;
}

interface Edits {
  move(by: number): void;
  resize(size: Size): void;
  remove(): void;
}

export function Grid({ tiles, filters, onChange }: Props) {
  const t = useT();
  const { targets, queries } = useTargets(tiles.some((tile) => tile.delivery));
  const [announced, announce] = useState("");
  const sensors = useSensors(useSensor(PointerSensor, { activationConstraint: { distance: 4 } }));
  const keys = tiles.map(keyOf);

  function move(from: number, to: number) {
    if (!tiles[from] || !tiles[to]) return;
    onChange?.(arrayMove(tiles, from, to));
    announce(t("moved", { position: to + 1, count: tiles.length }));
  }
  const editsOf = (tile: Tile, index: number): Edits => ({
    move: (by) => move(index, index + by),
    resize(size) {
      onChange?.(tiles.with(index, { ...tile, ...clamped(size) }));
      announce(t("resized", { ...clamped(size) }));
    },
    remove: () => onChange?.(tiles.toSpliced(index, 1)),
  });
  // `move` announces the outcome, in the user's language.
  const silent = () => undefined;
  return (
    <DndContext
      sensors={sensors}
      collisionDetection={pointerWithin}
      accessibility={{
        announcements: {
          onDragStart: silent,
          onDragOver: silent,
          onDragEnd: silent,
          onDragCancel: silent,
        },
        screenReaderInstructions: { draggable: "" },
      }}
      onDragEnd={({ active, over }) =>
        move(keys.indexOf(String(active.id)), keys.indexOf(String(over?.id)))
      }
    >
      {/* Tiles differ in size, so the others stay in place until one is dropped. */}
      <SortableContext items={keys} strategy={() => null} disabled={!onChange}>
        <ol className={classes.grid} aria-label={t("tiles")}>
          {tiles.map((tile, index) => (
            <Cell
              key={keyOf(tile)}
              tile={tile}
              target={targets.find(({ subject }) => keyOf(subject) === keyOf(tile))}
              listing={queries[subjectOf(tile).kind]}
              filters={filters}
              edits={onChange && editsOf(tile, index)}
            />
          ))}
        </ol>
      </SortableContext>
      <VisuallyHidden role="status">{announced}</VisuallyHidden>
    </DndContext>
  );
}

function onArrow(act: (step: Size) => void) {
  return (event: KeyboardEvent) => {
    const step = ARROWS[event.key];
    if (!step) return;
    event.preventDefault();
    act(step);
  };
}

type CellProps = Omit<Parameters<typeof TileCard>[0], "before" | "after"> & { edits?: Edits };

function Cell({ edits, ...card }: CellProps) {
  const [t, { tile, target }] = [useT(), card];
  const { listeners, setNodeRef, transform, isDragging, isOver } = useSortable({ id: keyOf(tile) });
  const name = target?.title ?? subjectOf(tile).name;
  const style = {
    "--width": tile.width,
    "--height": tile.height,
    transform:
      isDragging && transform ? `translate(${transform.x}px, ${transform.y}px)` : undefined,
  } as CSSProperties;
  const handle = edits && (
    <ActionIcon
      className={classes.handle}
      aria-label={t("move", { name })}
      {...listeners}
      onKeyDown={onArrow(({ width, height }) => edits.move(width + height))}
    >
      <GripVertical size={16} />
    </ActionIcon>
  );
  return (
    <li
      ref={setNodeRef}
      className={classes.cell}
      style={style}
      data-tile={keyOf(tile)}
      data-narrow={tile.width <= 4 || undefined}
      data-editing={edits ? true : undefined}
      data-dragging={isDragging || undefined}
      data-over={(isOver && !isDragging) || undefined}
    >
      <TileCard {...card} before={handle} after={edits && <TileMenu name={name} edits={edits} />} />
      {edits && <ResizeHandle name={name} size={tile} onResize={edits.resize} />}
    </li>
  );
}

function TileMenu({ name, edits }: { name: string; edits: Edits }) {
  const t = useT();
  return (
    <Menu>
      <Menu.Target>
        <ActionIcon aria-label={t("tile.menu", { name })}>
          <Ellipsis size={16} />
        </ActionIcon>
      </Menu.Target>
      <Menu.Dropdown>
        <Menu.Item onClick={() => edits.move(-1)}>{t("move.earlier")}</Menu.Item>
        <Menu.Item onClick={() => edits.move(1)}>{t("move.later")}</Menu.Item>
        <Menu.Divider />
        {(Object.keys(SIZES) as (keyof typeof SIZES)[]).map((size) => (
          <Menu.Item key={size} onClick={() => edits.resize(SIZES[size])}>
            {t(`size.${size}`)}
          </Menu.Item>
        ))}
        <Menu.Divider />
        <Menu.Item color="red" onClick={edits.remove}>
          {t("remove")}
        </Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}

interface ResizeProps {
  name: string;
  size: Size;
  onResize(size: Size): void;
}

function ResizeHandle({ name, size, onResize }: ResizeProps) {
  const t = useT();
  const drag = useRef<{ x: number; y: number; columnPx: number; from: Size }>(undefined);

  function start({ currentTarget, pointerId, clientX, clientY }: PointerEvent) {
    const columnPx = ((currentTarget.closest("ol")?.clientWidth ?? 0) + GAP_PX) / COLUMNS;
    drag.current = { x: clientX, y: clientY, columnPx, from: size };
    currentTarget.setPointerCapture(pointerId);
  }
  function follow({ clientX, clientY }: PointerEvent) {
    if (!drag.current) return;
    const { x, y, columnPx, from } = drag.current;
    const next = clamped({
      width: from.width + (clientX - x) / columnPx,
      height: from.height + (clientY - y) / (ROW_PX + GAP_PX),
    });
    if (next.width !== size.width || next.height !== size.height) onResize(next);
  }
  return (
    <ActionIcon
      size={24}
      className={classes.resize}
      aria-label={t("resize", { name })}
      onPointerDown={start}
      onPointerMove={follow}
      onLostPointerCapture={() => {
        drag.current = undefined;
      }}
      onKeyDown={onArrow(({ width, height }) =>
        onResize({ width: size.width + width, height: size.height + height }),
      )}
    >
      <MoveDiagonal2 size={14} />
    </ActionIcon>
  );
}
