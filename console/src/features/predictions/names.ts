// The display names of the rows and columns that a model reads.
import { useLoad } from "@/api";
import type { ModelFeature } from "@/api/gen/tagma/tag/v1/model_service_pb";
import { emptyRows } from "@/conditions/model/rows";
import { rowsWords } from "@/conditions/sentences";
import {
  columnName,
  eventName,
  findColumn,
  tableName,
  useVocabulary,
  type Vocabulary,
} from "@/conditions/vocabulary";
import { readRowKeys } from "../tag-builder/rowKeys";
import { serverSyntax } from "../tag-builder/syntax";
import type { RowKeys } from "../tags/document";
import type { NamedFeature } from "./featureWords";

const idOf = ({ table, event = [], where = "" }: RowKeys) => JSON.stringify([table, event, where]);

/** Returns a function that words one of `all`. A filter that is not parsed is shown as written. */
export function useRowsWords(all: RowKeys[]) {
  const v = useVocabulary();
  const filtered = new Map(all.filter(({ where }) => where).map((keys) => [idOf(keys), keys]));
  const parsed = useLoad(
    ["model rows", [...filtered.keys()]],
    async () => {
      const read = [...filtered].map(
        async ([id, keys]) => [id, await readRowKeys(keys, serverSyntax)] as const,
      );
      return new Map(await Promise.all(read));
    },
    { enabled: filtered.size > 0 },
  ).data;
  return (keys: RowKeys): string => {
    const plain = { rows: { ...emptyRows(keys.table), events: keys.event ?? [] } };
    const { rows, formula } = parsed?.get(idOf(keys)) ?? { ...plain, formula: keys.where };
    // A template names its source, which says nothing if the event has no other.
    const hasOneSource = v.events.get(keys.table)?.sources.length === 1;
    const filters = rows.filters.filter(({ column }) => !hasOneSource || column !== "source");
    const words = rowsWords(v, { ...rows, filters });
    return formula ? v.t("filtered", { rows: words, filters: formula }) : words;
  };
}

/** `name` is a table or `table.column`. */
export function inputName(v: Vocabulary, name: string): string {
  const [table = "", column] = name.split(".");
  return column ? `${tableName(v, table)} · ${columnName(v, table, column)}` : tableName(v, table);
}

const rowsOf = ({ table, events, filter }: ModelFeature) => ({
  table,
  event: events,
  where: filter,
});

/** A measure of one value of the event column reads better as a measure of that event. */
const EVENT_MEASURES = new Map([
  ["days_since_value", "days_since_last"],
  ["value_rows", "rows"],
]);

/** Returns a function that gives one of `features` its display names. */
export function useNamedFeatures(features: ModelFeature[]) {
  const [v, rowsWords] = [useVocabulary(), useRowsWords(features.map(rowsOf))];
  return (feature: ModelFeature): NamedFeature => {
    const { table, events, filter, column, value } = feature;
    const isEvent = column === v.tables.get(table)?.event;
    const measure = isEvent && !filter && EVENT_MEASURES.get(feature.measure);
    if (measure) return { ...feature, measure, rows: eventName(v, table, value) };
    const isBool = findColumn(v, table, column)?.type === "bool";
    const event = events.length === 1 && !filter ? events[0] : undefined;
    return {
      ...feature,
      rows: event ? eventName(v, table, event) : rowsWords(rowsOf(feature)),
      column: columnName(v, table, column),
      value: isEvent ? eventName(v, table, value) : v.f.value(isBool ? "bool" : "", value),
    };
  };
}
