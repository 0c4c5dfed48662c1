// The list of steps, which can be reordered by dragging, with the keyboard, or from a menu.
import {
  type Announcements,
  closestCenter,
  DndContext,
  KeyboardSensor,
  PointerSensor,
  type UniqueIdentifier,
  useSensor,
  useSensors,
} from "@dnd-kit/core";
import {
  arrayMove,
  SortableContext,
  sortableKeyboardCoordinates,
  useSortable,
  verticalListSortingStrategy,
} from "@dnd-kit/sortable";
import { ActionIcon, Button, Menu } from "@mantine/core";
import { Ellipsis, GripVertical, Plus } from "lucide-react";
import { reveal } from "@/conditions/focus";
import { STEPS_MAX } from "@/conditions/model/sequence";
import type { FormProps } from "@/features/analysis/AnalysisPage";
import { RowsInput } from "@/features/analysis/RowsInput";
import { useCommon } from "@/i18n";
import classes from "./Funnel.module.css";
import { copyOf, type FunnelForm, newStep, type Step, withStep } from "./form";
import { useT } from "./texts";

export function Steps({ form, onChange }: FormProps<FunnelForm>) {
  const t = useT();
  const { steps } = form;
  const sensors = useSensors(
    useSensor(PointerSensor, { activationConstraint: { distance: 4 } }),
    useSensor(KeyboardSensor, { coordinateGetter: sortableKeyboardCoordinates }),
  );
  const indexOf = (id: UniqueIdentifier) => steps.findIndex((step) => step.id === id);
  const announcements: Announcements = {
    onDragStart: ({ active }) => t("drag.over", { step: indexOf(active.id) + 1 }),
    onDragOver: ({ over }) => (over ? t("drag.over", { step: indexOf(over.id) + 1 }) : undefined),
    onDragEnd: ({ over }) =>
      over ? t("drag.end", { step: indexOf(over.id) + 1 }) : t("drag.cancel"),
    onDragCancel: () => t("drag.cancel"),
  };
  function add() {
    const step = newStep();
    onChange({ ...form, steps: [...steps, step] });
    reveal(step.id, "input");
  }
  return (
    <>
      <DndContext
        sensors={sensors}
        collisionDetection={closestCenter}
        accessibility={{ announcements, screenReaderInstructions: { draggable: t("drag.help") } }}
        onDragEnd={({ active, over }) =>
          over &&
          onChange({ ...form, steps: arrayMove(steps, indexOf(active.id), indexOf(over.id)) })
        }
      >
        <SortableContext items={steps} strategy={verticalListSortingStrategy}>
          <ol className={classes.steps}>
            {steps.map((step, index) => (
              <StepItem key={step.id} form={form} onChange={onChange} step={step} index={index} />
            ))}
          </ol>
        </SortableContext>
      </DndContext>
      {steps.length < STEPS_MAX && (
        <Button variant="subtle" px="xs" mr="auto" leftSection={<Plus size={16} />} onClick={add}>
          {t("step.add")}
        </Button>
      )}
    </>
  );
}

function StepItem({
  form,
  onChange,
  step,
  index,
}: FormProps<FunnelForm> & { step: Step; index: number }) {
  const [t, common] = [useT(), useCommon()];
  const { steps } = form;
  const setSteps = (next: Step[]) => onChange({ ...form, steps: next });
  const {
    attributes,
    listeners,
    setNodeRef,
    setActivatorNodeRef,
    transform,
    transition,
    isDragging,
  } = useSortable({
    id: step.id,
    attributes: { roleDescription: t("drag.role") },
  });
  return (
    <li
      ref={setNodeRef}
      className={classes.step}
      data-dragging={isDragging || undefined}
      style={{ transform: transform ? `translateY(${transform.y}px)` : undefined, transition }}
    >
      <button
        type="button"
        ref={setActivatorNodeRef}
        className={classes.handle}
        aria-label={t("drag.handle", { step: index + 1 })}
        {...attributes}
        {...listeners}
      >
        <GripVertical size={14} />
        {index + 1}
      </button>
      <div data-node={step.id}>
        <RowsInput value={step.rows} onChange={(rows) => onChange(withStep(form, step.id, rows))} />
      </div>
      <Menu>
        <Menu.Target>
          <ActionIcon size={28} aria-label={t("step.menu", { step: index + 1 })}>
            <Ellipsis size={16} />
          </ActionIcon>
        </Menu.Target>
        <Menu.Dropdown>
          <Menu.Item
            disabled={index === 0}
            onClick={() => setSteps(arrayMove(steps, index, index - 1))}
          >
            {t("step.up")}
          </Menu.Item>
          <Menu.Item
            disabled={index === steps.length - 1}
            onClick={() => setSteps(arrayMove(steps, index, index + 1))}
          >
            {t("step.down")}
          </Menu.Item>
          <Menu.Item
            disabled={steps.length >= STEPS_MAX}
            onClick={() => setSteps(steps.toSpliced(index + 1, 0, copyOf(step)))}
          >
            {common("duplicate")}
          </Menu.Item>
          <Menu.Item
            color="red"
            disabled={steps.length <= 2}
            onClick={() => setSteps(steps.toSpliced(index, 1))}
          >
            {common("delete")}
          </Menu.Item>
        </Menu.Dropdown>
      </Menu>
    </li>
  );
}
