// The logic of the person screens: the identity tree, the timeline's days and template drafts.

import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { TableSchema } from "@/api/gen/tagma/catalog/v1/catalog_service_pb";
import { ExplainResponseSchema } from "@/api/gen/tagma/identity/v1/identity_service_pb";
import { TimelineEntrySchema } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { formats } from "@/i18n/format";
import { documentOf, draftGaps, isDraft, moved, newDraft, newSection } from "./draft";
import { identityTree } from "./graph";
import { byDay } from "./rows";
import { memberNumber } from "./title";

test("identifiers hang from the OneID that they came with, and undone merges are left out", () => {
  const identity = create(ExplainResponseSchema, {
    oneid: 1n,
    identifiers: [
      { type: "card", value: "****", originOneid: 3n },
      { type: "card", value: "****", originOneid: 1n },
      { type: "card", value: "stray", originOneid: 9n },
    ],
    merges: [
      { loserOneid: 3n, survivorOneid: 2n },
      { loserOneid: 4n, survivorOneid: 1n, undoneLogIndex: 7n },
      { loserOneid: 2n, survivorOneid: 1n },
    ],
  });
  expect(identityTree(identity).links.map(({ parent, child }) => `${parent}>${child.id}`)).toEqual([
    "1>identifier-1",
    "1>identifier-2",
    "1>2",
    "2>3",
    "3>identifier-0",
  ]);
});

test("days follow the cluster's zone, but a date stays the date that was loaded", () => {
  const calls = create(TableSchema, {
    name: "calls",
    time: "day",
    columns: [{ name: "day", type: "date" }],
  });
  const entry = (table: string, time?: string) =>
    create(TimelineEntrySchema, {
      table,
      row: {
        atUnixUs: time ? BigInt(Date.parse(time)) * 1000n : undefined,
        values: [{ column: "day", value: "2026-03-02" }],
      },
    });
  const entries = [
    entry("visits", "2026-03-01T17:30:00Z"),
    entry("calls", "2026-03-02T00:00:00+09:00"),
    entry("visits", "2026-03-01T02:00:00Z"),
    entry("visits"),
  ];
  const days = byDay(entries, [calls], formats("en", "Asia/Shanghai"));
  expect(days.map((rows) => rows.map(({ day, clock }) => `${day} ${clock}`))).toEqual([
    ["2026-03-02 01:30", "2026-03-02 "],
    ["2026-03-01 10:00"],
    [" "],
  ]);
});

test("a draft reports its gaps, and its document has no empty keys", () => {
  const empty = newDraft();
  expect(draftGaps(empty)).toEqual({
    name: true,
    priority: false,
    condition: false,
    sections: true,
  });
  const first = { ...newSection([]), heading: " 基本 ", tags: ["city"] };
  const second = { ...newSection([first]), heading: "Visits", tables: ["visits"] };
  const sections = moved([first, second], 1, -1);
  const draft = { ...empty, name: "接待", display: { zh: "接待", en: " " }, sections };
  expect(Object.values(draftGaps(draft))).not.toContain(true);
  expect(JSON.parse(documentOf(draft, ""))).toEqual({
    template: "接待",
    priority: "100",
    display: { zh: "接待" },
    sections: [
      { heading: "Visits", tables: ["visits"] },
      { heading: "基本", tags: ["city"] },
    ],
  });
});

test("only a whole draft is accepted from a URL", () => {
  const draft = JSON.parse(JSON.stringify(newDraft()));
  expect(isDraft(draft)).toBe(true);
  for (const damage of [
    { revision: "x" },
    { sections: [{}] },
    { condition: 1 },
    { display: null },
  ]) {
    expect(isDraft({ ...draft, ...damage })).toBe(false);
  }
});

test("a member number is neither a contact nor another system's long ID", () => {
  const types = [
    { name: "card", normalize: "trim", priority: 4 },
    { name: "phone", normalize: "phone", priority: 1 },
    { name: "unionid", normalize: "none", priority: 2 },
    { name: "member", normalize: "trim", priority: 3 },
  ];
  const others = [
    { type: "phone", value: "+8613800138000" },
    { type: "unionid", value: "o6_bmasdasdsad6_2sgVt7hMZOPfL" },
  ];
  const numbers = [
    { type: "card", value: "88" },
    { type: "member", value: "KH100001" },
  ];
  expect(memberNumber([...others, ...numbers], types)).toBe("KH100001");
  expect(memberNumber(others, types)).toBeUndefined();
  expect(memberNumber([{ type: "member", value: "****" }], types)).toBeUndefined();
});
