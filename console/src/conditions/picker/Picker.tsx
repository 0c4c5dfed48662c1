// The one picker: searches tags, their values, events, audiences and the other kinds of card.
import { useDraggable } from "@dnd-kit/core";
import { SegmentedControl } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { memo, useMemo, useState } from "react";
import { useRead } from "@/api";
import { InsightService } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import { labeledValues } from "@/features/tags/values";
import { TYPING_PAUSE_MS, useActions } from "../context";
import type { Dragged } from "../DragScope";
import { ShowTables } from "../inputs/EventPicker";
import { OptionList, type RowProps } from "../inputs/OptionList";
import { isExact, searchOptions } from "../inputs/SearchableList";
import { useDescriptions, useVocabulary } from "../vocabulary";
import {
  columnEntries,
  type Entry,
  eventEntries,
  holdingEntries,
  kindEntries,
  propertyEntries,
  referenceEntries,
  tagEntries,
  valueEntries,
} from "./entries";
import { usePropertyValues } from "./propertyValues";

const TABS = ["events", "tags", "audiences", "more"] as const;
const VALUES_SHOWN = 8;

interface Props {
  /** The group to add to. Default: the outermost. */
  group?: string;
  onPicked?(): void;
  /** As a palette, the picker takes the focus and its entries can be dragged. */
  palette?: boolean;
}

export const Picker = memo(function Picker({ group, onPicked, palette }: Props) {
  const [v, actions] = [useVocabulary(), useActions()];
  const [chosenTab, setTab] = useState<(typeof TABS)[number]>();
  const firstTab = v.events.size > 0 ? "events" : "tags";
  const tab = chosenTab ?? firstTab;
  const [showsTables, setShowsTables] = useState(false);
  const [search, setSearch] = useState("");
  const typed = search.trim();
  const [settled] = useDebouncedValue(typed, TYPING_PAUSE_MS);
  const values = useRead(
    InsightService.method.suggestValues,
    settled ? { search: settled, limit: VALUES_SHOWN } : undefined,
  );
  const eventTables = [...v.tables.values()]
    .filter((table) => table.event)
    .map((table) => table.name);
  // Describing a table scans it, so that waits until events can be seen.
  const [wantsEvents, setWantsEvents] = useState(false);
  const described = useDescriptions(eventTables, wantsEvents);
  const properties = usePropertyValues(wantsEvents).data;

  const entries = useMemo(
    () => ({
      holdings: holdingEntries(v),
      tags: tagEntries(v),
      events: eventEntries(v, described.data),
      audiences: referenceEntries(v),
      more: kindEntries(v, actions.ranking),
    }),
    [v, described.data, actions.ranking],
  );

  const hidesTables = !typed && tab === "events" && v.events.size > 0 && !showsTables;
  function listed(): Entry[] {
    const own = hidesTables
      ? [...entries.events, ...columnEntries(v)].filter(({ table }) => v.events.has(table))
      : entries[tab];
    return tab === firstTab ? [...entries.holdings, ...own] : own;
  }

  function found(): Entry[] {
    const lower = typed.toLowerCase();
    const under = (section: string, list: Entry[]) =>
      searchOptions(list, typed).map((entry) => ({ ...entry, section }));
    const stored = (values.data?.values ?? []).filter(({ value }) =>
      value.toLowerCase().includes(lower),
    );
    const labeled = labeledValues(v.tags.values(), typed).filter(
      (each) => !stored.some(({ tag, value }) => tag === each.tag && value === each.value),
    );
    const isTyped = ({ tag, value }: (typeof labeled)[number]) =>
      [value, v.values.label(tag, value)].some((text) => text.toLowerCase() === lower);
    const suggested = [...stored, ...labeled]
      .sort((a, b) => Number(isTyped(b)) - Number(isTyped(a)))
      .slice(0, VALUES_SHOWN);
    const exact = (entry: Entry) => isExact(entry, typed);
    const tags = under(v.t("picker.tags"), entries.tags);
    const holdings = searchOptions(entries.holdings, typed).filter(
      (holding) => !tags.some(({ label }) => label === holding.label),
    );
    const events = searchOptions(entries.events, typed);
    const bought = searchOptions(propertyEntries(v, properties), typed).slice(0, VALUES_SHOWN);
    const sections = [
      { exact: holdings.some(exact), list: holdings },
      { exact: tags.some(exact), list: tags },
      { exact: suggested.some(isTyped), list: valueEntries(v, suggested) },
      { exact: events.some(exact), list: events },
      { exact: bought.some(exact), list: bought },
      { exact: false, list: searchOptions(entries.audiences, typed) },
      { exact: false, list: under(v.t("picker.more"), entries.more) },
      { exact: false, list: searchOptions(columnEntries(v), typed) },
    ];
    // Enter takes the first entry, so a section with an exact match comes first.
    return sections.sort((a, b) => Number(b.exact) - Number(a.exact)).flatMap(({ list }) => list);
  }

  return (
    <>
      <OptionList<Entry>
        label={v.t("picker.results")}
        placeholder={v.t("picker.search")}
        autoFocus={palette}
        search={search}
        onSearch={(text) => {
          setSearch(text);
          setWantsEvents(true);
        }}
        // The card that an entry creates depends on the tags and their kinds.
        options={v.loading ? [] : typed ? found() : listed()}
        loading={v.loading || values.isFetching || settled !== typed}
        error={v.error ?? values.error}
        onPick={(entry) => {
          setSearch("");
          onPicked?.();
          actions.add(entry.create(), group);
        }}
        renderRow={
          palette
            ? (entry, props) => <DraggableRow key={entry.key} entry={entry} {...props} />
            : undefined
        }
        header={
          !typed && (
            <SegmentedControl
              aria-label={v.t("picker.kinds")}
              size="xs"
              mx="xs"
              mb={4}
              flex="none"
              withItemsBorders={false}
              value={tab}
              data={TABS.map((value) => ({ value, label: v.t(`picker.${value}`) }))}
              onChange={(value) => {
                setTab(value);
                setWantsEvents(wantsEvents || (value === "events" && v.events.size === 0));
              }}
            />
          )
        }
      />
      {hidesTables && (
        <ShowTables
          onClick={() => {
            setShowsTables(true);
            setWantsEvents(true);
          }}
        />
      )}
    </>
  );
});

function DraggableRow({ entry, ...row }: RowProps & { entry: Entry }) {
  const data: Dragged = { create: entry.create, label: entry.label };
  const { setNodeRef, listeners } = useDraggable({ id: `palette ${entry.key}`, data });
  // With a keyboard, Enter adds the entry and its card can then be moved. A finger scrolls the list.
  return (
    <div
      {...row}
      ref={setNodeRef}
      onPointerDown={(event) => event.pointerType !== "touch" && listeners?.onPointerDown?.(event)}
    />
  );
}
