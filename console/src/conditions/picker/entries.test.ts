// The picker asks about state as state, and about events within a period.
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { BusinessEventSchema } from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import { TableSchema } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { TagSchema } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { tagValues } from "@/features/tags/values";
import { formats } from "@/i18n/format";
import { nodeWords } from "../sentences";
import { useT } from "../texts";
import type { Vocabulary } from "../vocabulary";
import { columnEntries, eventEntries, holdingEntries } from "./entries";

const byName = <T extends { name: string }>(items: T[]) =>
  new Map(items.map((item) => [item.name, item]));

const columns = [{ name: "left", type: "int" }];
const tables = [
  { name: "cards", kind: "keyed", time: "bought", nextFile: "complete", columns },
  { name: "pets", kind: "keyed" },
  { name: "orders", kind: "keyed", time: "at", nextFile: "complete" },
  { name: "bookings", kind: "keyed", time: "at", nextFile: "range" },
];
const tags = [
  { name: "sessions", kind: "int", concept: "remaining_sessions" },
  { name: "expiry", kind: "date", concept: "sessions_expiry" },
  { name: "points", kind: "int" },
];
const f = formats("en", "UTC");
const v: Vocabulary = {
  t: useT.in("en"),
  f,
  language: "en",
  loading: false,
  error: undefined,
  tags: byName(tags.map((tag) => create(TagSchema, tag))),
  tables: byName(tables.map((table) => create(TableSchema, table))),
  events: byName([create(BusinessEventSchema, { name: "sale", sources: [{ table: "orders" }] })]),
  metrics: new Map(),
  segments: new Map(),
  lists: new Map(),
  values: tagValues(f, "en", () => undefined),
};

test("only rows that happen at a time start with the last 30 days", () => {
  expect(eventEntries(v, undefined).map((entry) => nodeWords(v, entry.create()))).toEqual([
    "Has a row in cards",
    "Has a row in pets",
    "Did orders in the last 30 days",
    "Did bookings in the last 30 days",
  ]);
  expect(columnEntries(v).map((entry) => nodeWords(v, entry.create()))).toEqual([
    "Has a row in cards (where left ≥ …)",
  ]);
});

test("a holding is offered if a tag stands for it", () => {
  expect(holdingEntries(v).map((entry) => [entry.label, entry.create()])).toMatchObject([
    ["Has sessions left", { tag: "sessions", test: { op: "ge", type: "number", values: ["1"] } }],
    ["Sessions expire within", { tag: "expiry", test: { op: "withinNext", type: "date" } }],
  ]);
});
