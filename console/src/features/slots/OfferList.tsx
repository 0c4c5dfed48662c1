// The offers with their numbers, in an order that changes by dragging, arrow keys or a menu.
import { DndContext, PointerSensor, pointerWithin, useSensor, useSensors } from "@dnd-kit/core";
import { SortableContext, useSortable, verticalListSortingStrategy } from "@dnd-kit/sortable";
import {
  ActionIcon,
  Badge,
  Box,
  Button,
  Fieldset,
  Group,
  Menu,
  Text,
  UnstyledButton,
  VisuallyHidden,
} from "@mantine/core";
import { ChevronDown, ChevronRight, Ellipsis, GripVertical, Plus } from "lucide-react";
import { type KeyboardEvent, type ReactNode, useState } from "react";
import type { OfferCount } from "@/api/gen/tagma/slot/v1/slot_service_pb";
import { ExpressionWords } from "@/conditions";
import { useCommon } from "@/i18n";
import { OFFERS_MAX, type Offer, titleOf, withMove, withNewOffer, withoutOffer } from "./draft";
import { Numbers } from "./Numbers";
import { OfferForm } from "./OfferForm";
import classes from "./Slots.module.css";
import { useT } from "./texts";

const ARROWS: Record<string, number> = { ArrowUp: -1, ArrowDown: 1 };

/** `move` announces the outcome, in the user's language. */
const silent = () => undefined;
const ACCESSIBILITY = {
  announcements: {
    onDragStart: silent,
    onDragOver: silent,
    onDragEnd: silent,
    onDragCancel: silent,
  },
  screenReaderInstructions: { draggable: "" },
};

interface Edits {
  move(by: number): void;
  remove(): void;
}

function OfferMenu({ name, edits }: { name: string; edits: Edits }) {
  const t = useT();
  const common = useCommon();
  return (
    <Menu>
      <Menu.Target>
        <ActionIcon aria-label={t("offer.menu", { name })}>
          <Ellipsis size={16} />
        </ActionIcon>
      </Menu.Target>
      <Menu.Dropdown>
        <Menu.Item onClick={() => edits.move(-1)}>{t("move.up")}</Menu.Item>
        <Menu.Item onClick={() => edits.move(1)}>{t("move.down")}</Menu.Item>
        <Menu.Item color="red" onClick={edits.remove}>
          {common("delete")}
        </Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}

/** The people who qualify and have no higher offer, but still do not get this one. */
const othersOf = ({ eligible, lost, people }: OfferCount) =>
  (eligible?.count ?? 0n) - (lost?.count ?? 0n) - (people?.count ?? 0n);

interface ItemProps {
  offer: Offer;
  hasPeers: boolean;
  count: OfferCount | undefined;
  /** Absent: the slot is read-only. */
  edits: Edits | undefined;
  onToggle(): void;
  /** The form, if it is open. */
  children: ReactNode;
}

function OfferItem({ offer, hasPeers, count, edits, onToggle, children }: ItemProps) {
  const t = useT();
  const common = useCommon();
  const { listeners, setNodeRef, transform, transition, isDragging } = useSortable({
    id: String(offer.id),
  });
  const name = titleOf(offer) || t("offer.new");
  const Chevron = children ? ChevronDown : ChevronRight;
  const others = count ? othersOf(count) : 0n;
  function moveByKey(event: KeyboardEvent) {
    const step = ARROWS[event.key];
    if (!step) return;
    event.preventDefault();
    edits?.move(step);
  }
  return (
    <li
      ref={setNodeRef}
      className={classes.offer}
      data-dragging={isDragging || undefined}
      style={{ transform: transform ? `translateY(${transform.y}px)` : undefined, transition }}
    >
      <Group gap="xs" wrap="nowrap" align="flex-start">
        {edits && (
          <ActionIcon
            className={classes.handle}
            aria-label={t("move", { name })}
            {...listeners}
            onKeyDown={moveByKey}
          >
            <GripVertical size={16} />
          </ActionIcon>
        )}
        <Group gap="4px 16px" flex={1} miw={0} align="flex-start">
          <div className={classes.summary}>
            <Group gap="0 8px">
              <UnstyledButton
                fw={600}
                mih={24}
                aria-expanded={Boolean(children)}
                onClick={onToggle}
              >
                <Chevron size={12} /> {offer.priority}. {name}
              </UnstyledButton>
              {hasPeers && (
                <Badge color="gray">{t("weight.is", { count: offer.weight ?? 1 })}</Badge>
              )}
              {count && !count.active && <Badge color="yellow">{t("status.outside_period")}</Badge>}
            </Group>
            <Text component="div" c="dimmed">
              {offer.audience ? <ExpressionWords text={offer.audience} /> : common("everybody")}
            </Text>
          </div>
          <Numbers
            title={name}
            numbers={[
              [t("count.eligible"), count?.eligible],
              [t("count.lost"), count?.lost],
              [t("count.people"), count?.people],
            ]}
          />
          {others > 0n && (
            <Text size="xs" c="dimmed" w="100%">
              {t(hasPeers ? "count.others.split" : "count.others", { count: others })}
            </Text>
          )}
        </Group>
        {edits && <OfferMenu name={name} edits={edits} />}
      </Group>
      {children && (
        <Fieldset variant="unstyled" mt="sm" maw={640} miw={0} disabled={!edits}>
          {children}
        </Fieldset>
      )}
    </li>
  );
}

interface Props {
  offers: Offer[];
  fields: string[];
  /** By the offer's ID. */
  counts: Map<number, OfferCount | undefined> | undefined;
  editable: boolean;
  onChange(offers: Offer[]): void;
}

export function OfferList({ offers, fields, counts, editable, onChange }: Props) {
  const t = useT();
  const [opened, setOpened] = useState(offers.find(({ name, title }) => !name && !title)?.id);
  const [announced, announce] = useState("");
  const sensors = useSensors(useSensor(PointerSensor, { activationConstraint: { distance: 4 } }));
  const ids = offers.map(({ id }) => String(id));
  function move(from: number, to: number) {
    if (from === to || !offers[to]) return;
    onChange(withMove(offers, from, to));
    announce(t("moved", { position: to + 1, count: offers.length }));
  }
  function add() {
    const next = withNewOffer(offers);
    onChange(next);
    setOpened(next.at(-1)?.id);
  }
  const editsOf = (index: number): Edits => ({
    move: (by) => move(index, index + by),
    remove: () => onChange(withoutOffer(offers, index)),
  });
  return (
    <DndContext
      sensors={sensors}
      collisionDetection={pointerWithin}
      accessibility={ACCESSIBILITY}
      onDragEnd={({ active, over }) =>
        move(ids.indexOf(String(active.id)), ids.indexOf(String(over?.id)))
      }
    >
      <SortableContext items={ids} strategy={verticalListSortingStrategy} disabled={!editable}>
        <ol className={classes.offers} aria-label={t("offers")}>
          {offers.map((offer, index) => (
            <OfferItem
              key={offer.id}
              offer={offer}
              hasPeers={offers.some((each) => each !== offer && each.priority === offer.priority)}
              count={counts?.get(offer.id)}
              edits={editable ? editsOf(index) : undefined}
              onToggle={() => setOpened(opened === offer.id ? undefined : offer.id)}
            >
              {opened === offer.id && <OfferForm {...{ offers, offer, fields, onChange }} />}
            </OfferItem>
          ))}
        </ol>
      </SortableContext>
      {offers.length === 0 && (
        <Text c="dimmed" px="md" pb="sm">
          {t("offers.none")}
        </Text>
      )}
      {editable && offers.length < OFFERS_MAX && (
        <Box p="xs">
          <Button variant="subtle" leftSection={<Plus size={16} />} onClick={add}>
            {t("offer.add")}
          </Button>
        </Box>
      )}
      <VisuallyHidden role="status">{announced}</VisuallyHidden>
    </DndContext>
  );
}
