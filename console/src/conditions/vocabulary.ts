// The tags, events, tables, audiences and lists that conditions can name, with their display names.
import { useMemo } from "react";
import { call, useLoad } from "@/api";
import {
  type BusinessEvent,
  type Metric,
  useBusinessEvents,
  useMetrics,
  useRowSources,
} from "@/api/businessEvents";
import { useLists, useSegments, useTags } from "@/api/catalog";
import {
  CatalogService,
  type Segment,
  type Table,
} from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import type { KeptList } from "@/api/gen/tagma/segment/v1/list_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { type TagValues, useTagValues } from "@/features/tags/values";
import { type Language, useLanguage } from "@/i18n";
import { type Formats, useFormat } from "@/i18n/format";
import { type FieldKind, fieldKind } from "./model/operators";
import { isState } from "./model/source";
import { type T, useT } from "./texts";

export interface Vocabulary {
  t: T;
  f: Formats;
  language: Language;
  loading: boolean;
  error: unknown;
  tags: Map<string, Tag>;
  events: Map<string, BusinessEvent>;
  metrics: Map<string, Metric>;
  /** The business events, and then the tables whose rows belong to people. */
  tables: Map<string, Table>;
  segments: Map<string, Segment>;
  lists: Map<string, KeptList>;
  values: TagValues;
}

const indexes = new WeakMap<object, Map<string, unknown>>();

/** Every card needs the same index, so it is built once per response. */
function byName<V extends { name: string }>(
  items: V[] = [],
  keep: (item: V) => boolean = () => true,
) {
  const index = indexes.get(items) ?? new Map(items.filter(keep).map((item) => [item.name, item]));
  indexes.set(items, index);
  return index as Map<string, V>;
}

export function useVocabulary(): Vocabulary {
  const [t, f, language] = [useT(), useFormat(), useLanguage()];
  const [tags, tables, segments, lists] = [useTags(), useRowSources(), useSegments(), useLists()];
  const values = useTagValues();
  const events = useBusinessEvents().data?.events;
  const metrics = useMetrics();
  const loading = tags.isPending || tables.isPending;
  const error = tags.error ?? tables.error;
  return useMemo(
    () => ({
      t,
      f,
      language,
      loading,
      error,
      tags: byName(tags.data?.tags),
      events: byName(events),
      metrics: byName(metrics),
      tables: byName(tables.data?.tables, (table) => table.kind !== "reference"),
      segments: byName(segments.data?.segments),
      lists: byName(lists.data?.lists),
      values,
    }),
    [
      t,
      f,
      language,
      loading,
      error,
      tags.data,
      tables.data,
      segments.data,
      lists.data,
      values,
      events,
      metrics,
    ],
  );
}

export const tagName = (v: Vocabulary, name: string) => v.f.name(v.tags.get(name) ?? { name });
export const tableName = (v: Vocabulary, name: string) => v.f.name(v.tables.get(name) ?? { name });
export const metricName = (v: Vocabulary, name: string) =>
  v.f.name(v.metrics.get(name) ?? { name });
export const segmentName = (v: Vocabulary, name: string) =>
  v.f.name(v.segments.get(name) ?? { name });

export const isStateTable = (v: Vocabulary, name: string) =>
  isState(v.tables.get(name), v.events.values());

export function eventName(v: Vocabulary, table: string, name: string): string {
  const display = v.tables.get(table)?.eventDisplay.find((each) => each.event === name)?.display;
  return v.f.name({ name, display });
}

/** `ts` and `event` stand for the table's declared time and event columns. */
export function findColumn(v: Vocabulary, tableId: string, name: string) {
  const table = v.tables.get(tableId);
  const declared = (name === "ts" && table?.time) || (name === "event" && table?.event) || name;
  return table?.columns.find((column) => column.name === declared);
}

export const columnName = (v: Vocabulary, table: string, name: string) =>
  v.f.name(findColumn(v, table, name) ?? { name });

export function tagKind(v: Vocabulary, name: string): FieldKind | undefined {
  const tag = v.tags.get(name);
  return tag && fieldKind(tag.kind);
}

/** The events and filled columns of each table. A table that cannot be described is absent. */
export function useDescriptions(tables: string[], enabled = true) {
  return useLoad(
    ["describe tables", tables],
    async ({ at, signal }) => {
      const describe = (table: string) =>
        call(CatalogService.method.describeTable, { table, at }, { signal });
      const results = await Promise.allSettled(tables.map(describe));
      const described = results.flatMap((result) =>
        result.status === "fulfilled" ? [result.value] : [],
      );
      const failure = results.find((result) => result.status === "rejected");
      if (failure && described.length === 0) throw failure.reason;
      return new Map(described.map((response) => [response.table?.name ?? "", response]));
    },
    { enabled },
  );
}

export type Descriptions = NonNullable<ReturnType<typeof useDescriptions>["data"]>;
