// What the picker offers, and the card that each entry creates.

import {
  Cake,
  Calendar,
  ClipboardList,
  Clock,
  Dices,
  Hash,
  Layers,
  ListOrdered,
  type LucideIcon,
  ShoppingBag,
  Sigma,
  Table2,
  Tag as TagIcon,
  ToggleLeft,
  TrendingUp,
  Trophy,
  Type,
  Users,
  Wallet,
  Zap,
} from "lucide-react";
import { isBusinessEvent } from "@/api/businessEvents";
import type { Table } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { FunnelMode } from "@/api/gen/tagma/segment/v1/expression_pb";
import { inOneLanguage } from "@/i18n/title";
import type { Searchable } from "../inputs/SearchableList";
import { emptyGroup } from "../model/fromTree";
import { nodeId } from "../model/ids";
import { type FieldKind, fieldKind, isTime, valueType } from "../model/operators";
import { emptyRows } from "../model/rows";
import { windowFor } from "../model/source";
import type { Card, Test, TimeWindow } from "../model/types";
import { defaultTest } from "../model/valueTest";
import { lastDays } from "../model/window";
import {
  type Descriptions,
  eventName,
  isStateTable,
  tagKind,
  tagName,
  type Vocabulary,
} from "../vocabulary";
import type { PropertyValue } from "./propertyValues";

export interface Entry extends Searchable {
  create(): Card;
}

export const KIND_ICONS: Record<FieldKind, LucideIcon> = {
  category: TagIcon,
  set: Layers,
  text: Type,
  number: Hash,
  bool: ToggleLeft,
  date: Calendar,
  timestamp: Clock,
};

const BIRTHDAY = /birth|生日|出生/i;

const tagCard = (tag: string, test: Test): Card => ({ id: nodeId(), kind: "tag", tag, test });

/** Tags by top-level folder. */
export function tagEntries({
  t,
  f,
  language,
  tags,
}: Vocabulary): (Entry & { tag: string; kind: FieldKind })[] {
  const order = new Intl.Collator(language).compare;
  return [...tags.values()]
    .sort((a, b) => Number(!a.category) - Number(!b.category) || order(a.category, b.category))
    .map((tag) => {
      const kind = fieldKind(tag.kind);
      const type = valueType(kind);
      const isBirthday = isTime(type) && BIRTHDAY.test(tag.name + f.name(tag));
      return {
        key: `tag ${tag.name}`,
        label: f.name(tag),
        aliases: [tag.name, ...Object.values(tag.display)],
        section: tag.category.split("/")[0] || t("picker.uncategorized"),
        icon: KIND_ICONS[kind],
        note: tag.newest
          ? tag.stale && t(tag.stale.refreshing ? "picker.updating" : "picker.stale")
          : t("picker.unpublished"),
        title: [`${f.name(tag)} (${tag.name})`, inOneLanguage(tag.description)]
          .filter(Boolean)
          .join("\n"),
        tag: tag.name,
        kind,
        create: () =>
          tagCard(
            tag.name,
            isBirthday ? { op: "anniversaryThisMonth", type, values: [] } : defaultTest(kind),
          ),
      };
    });
}

const HOLDINGS = [
  { concept: "remaining_sessions", test: { op: "ge", values: ["1"] } },
  { concept: "balance", test: { op: "ge", values: [] } },
  { concept: "sessions_expiry", test: { op: "withinNext", values: ["30"], unit: "day" } },
] as const;

/** What customers have paid for and not used, as far as a tag stands for it. */
export function holdingEntries({ t, tags }: Pick<Vocabulary, "t" | "tags">): Entry[] {
  return HOLDINGS.flatMap(({ concept, test }) => {
    const tag = [...tags.values()].find((each) => each.concept === concept);
    if (!tag) return [];
    const type = valueType(fieldKind(tag.kind));
    return {
      key: `holding ${concept}`,
      label: t(`holding.${concept}`),
      section: t("picker.holdings"),
      icon: Wallet,
      create: () => tagCard(tag.name, { ...test, type, values: [...test.values] }),
    };
  });
}

/** Only what happens at a time starts with the last 30 days. */
function defaultWindow(v: Vocabulary, name: string): TimeWindow {
  const table = v.tables.get(name);
  const happens = table?.time && table.kind !== "attributes" && !isStateTable(v, name);
  return happens ? windowFor(table, lastDays(30)) : { kind: "all" };
}

export function valueEntries(
  v: Vocabulary,
  values: { tag: string; value: string; people?: bigint }[],
): Entry[] {
  return values.map(({ tag, value, people }) => {
    const isSet = tagKind(v, tag) === "set";
    return {
      key: `value ${tag} ${value}`,
      label: `${tagName(v, tag)} = ${v.values.label(tag, value)}`,
      section: v.t("picker.values"),
      icon: isSet ? Layers : TagIcon,
      note: people === undefined ? undefined : v.f.compact(people),
      create: () => tagCard(tag, { op: isSet ? "hasAny" : "in", type: "text", values: [value] }),
    };
  });
}

export interface EventOption extends Searchable {
  table: string;
  /** Absent: any row. */
  event?: string;
}

/**
 * The business events, and then each table's events, commonest first.
 * Until a table is described, those that have display names.
 */
export function eventOptions(
  v: Vocabulary,
  tables: Table[],
  described: Descriptions | undefined,
): EventOption[] {
  const rank = (table: Table) => (isBusinessEvent(table) ? 0 : table.event ? 1 : 2);
  return tables
    .toSorted((a, b) => rank(a) - rank(b))
    .flatMap((definition): EventOption[] => {
      const table = definition.name;
      const section = v.f.name(definition);
      const aliases = [section, table, ...Object.values(definition.display)];
      const business = v.events.get(table);
      if (business) {
        const icon = business.kind === "purchase" ? ShoppingBag : Zap;
        return [
          {
            key: `table ${table}`,
            label: section,
            section: v.t("picker.business"),
            aliases,
            icon,
            table,
          },
        ];
      }
      const description = described?.get(table);
      const seen = description?.events ?? [];
      // A journey can wait for an event that has not happened yet.
      const declared = definition.eventDisplay
        .filter(({ event }) => !seen.some(({ name }) => name === event))
        .map(({ event, display }) => ({ name: event, display, summary: undefined }));
      const events = [...seen, ...declared];
      const anyRow = description?.summary && v.f.compact(description.summary.people);
      return [
        {
          key: `table ${table}`,
          label: v.t("anyRow"),
          section,
          aliases,
          icon: Table2,
          note: anyRow,
          table,
        },
        ...events.map(({ name: event, display, summary }) => ({
          key: `event ${table} ${event}`,
          label: eventName(v, table, event),
          section,
          aliases: [event, ...Object.values(display), ...aliases],
          icon: Zap,
          note: summary && v.f.compact(summary.people),
          table,
          event,
        })),
      ];
    });
}

/** `table` is the source of the card that an entry creates. */
export function eventEntries(
  v: Vocabulary,
  described: Descriptions | undefined,
): (Entry & { table: string })[] {
  return eventOptions(v, [...v.tables.values()], described).map((option) => {
    const create = (): Card => ({
      id: nodeId(),
      kind: "event",
      did: true,
      rows: emptyRows(option.table, option.event),
      window: defaultWindow(v, option.table),
    });
    return { ...option, create };
  });
}

function filteredCard(v: Vocabulary, table: Table, column: string, test: Test): Card {
  return {
    id: nodeId(),
    kind: "event",
    did: true,
    rows: { ...emptyRows(table.name), filters: [{ id: nodeId(), column, test }] },
    window: defaultWindow(v, table.name),
  };
}

/** The columns of orders and events. Each starts a card with a filter on that column. */
export function columnEntries(v: Vocabulary): (Entry & { table: string })[] {
  const tables = [...v.tables.values()].filter(({ kind }) => kind !== "attributes");
  return tables.flatMap((table) =>
    table.columns
      .filter(
        ({ name }) => (name !== table.time || isStateTable(v, table.name)) && name !== table.event,
      )
      .map((column) => {
        const kind = fieldKind(column.type);
        return {
          key: `column ${table.name} ${column.name}`,
          label: v.f.name(column),
          section: v.f.name(table),
          aliases: [column.name, ...Object.values(column.display)],
          icon: KIND_ICONS[kind],
          table: table.name,
          create: () => filteredCard(v, table, column.name, defaultTest(kind)),
        };
      }),
  );
}

/** Values of an event's properties, so that a search for a category finds those who bought it. */
export function propertyEntries(v: Vocabulary, values: PropertyValue[] = []): Entry[] {
  return values.map(({ table, column, value, people }) => ({
    key: `property ${table.name} ${column.name} ${value}`,
    label: `${v.f.name(column)} = ${value}`,
    section: v.f.name(table),
    aliases: [value],
    icon: ShoppingBag,
    note: v.f.compact(people),
    create: () => filteredCard(v, table, column.name, { op: "in", type: "text", values: [value] }),
  }));
}

export function referenceEntries({
  t,
  f,
  segments,
  lists,
}: Vocabulary): (Entry & { kind: "segment" | "list"; name: string })[] {
  const entry = (kind: "segment" | "list", name: string) => ({
    key: `${kind} ${name}`,
    kind,
    name,
    section: t(kind === "list" ? "picker.lists" : "picker.audiences"),
    icon: kind === "list" ? ClipboardList : Users,
    create: (): Card => ({ id: nodeId(), kind, name }),
  });
  return [
    ...[...segments.values()].map((segment) => ({
      ...entry("segment", segment.name),
      label: f.name(segment),
      aliases: [segment.name, ...Object.values(segment.display)],
      title: [f.name(segment), inOneLanguage(segment.description)].filter(Boolean).join("\n"),
    })),
    ...[...lists.keys()].map((name) => ({ ...entry("list", name), label: name })),
  ];
}

function birthdayCard(v: Vocabulary): Card {
  const tags = [...v.tags.values()];
  const tag =
    tags.find(({ concept }) => concept === "birthday") ??
    tags.find(
      (each) =>
        isTime(valueType(fieldKind(each.kind))) && BIRTHDAY.test(each.name + v.f.name(each)),
    );
  return tagCard(tag?.name ?? "", { op: "anniversaryWithin", type: "date", values: ["7"] });
}

/** The kinds of card that do not start from a tag, event or audience. */
export function kindEntries(v: Vocabulary, ranking: boolean): Entry[] {
  const step = () => ({ id: nodeId(), rows: emptyRows() });
  const entry = (
    kind: "sequence" | "growth" | "birthday" | "top" | "sample" | "formula",
    icon: LucideIcon,
    create: () => Card,
  ) => ({
    key: kind,
    label: v.t(`kind.${kind}`),
    hint: v.t(`kind.${kind}.hint`),
    aliases: [kind],
    icon,
    create,
  });
  const rankings = [
    entry("top", Trophy, () => ({
      id: nodeId(),
      kind: "top",
      tag: "",
      portion: { amount: "1000", unit: "people" },
      within: emptyGroup(),
    })),
    entry("sample", Dices, () => ({
      id: nodeId(),
      kind: "sample",
      // Different samples are independent unless the user gives them one seed.
      seed: String(Math.floor(Math.random() * 10_000)),
      portion: { amount: "10", unit: "percent" },
      within: emptyGroup(),
    })),
  ];
  return [
    entry("birthday", Cake, () => birthdayCard(v)),
    entry("sequence", ListOrdered, () => ({
      id: nodeId(),
      kind: "sequence",
      steps: [step(), step()],
      window: lastDays(90),
      within: { amount: "7", unit: "day" },
      modes: [FunnelMode.ONCE],
    })),
    entry("growth", TrendingUp, () => ({
      id: nodeId(),
      kind: "growth",
      rows: emptyRows(),
      measure: { aggregate: "count", column: "" },
      period: { amount: "30", unit: "day" },
      against: "previous",
      change: "upAtLeast",
      percent: "20",
      fromZero: false,
    })),
    ...(ranking ? rankings : []),
    entry("formula", Sigma, () => ({ id: nodeId(), kind: "formula", text: "" })),
  ];
}
