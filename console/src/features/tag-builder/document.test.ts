import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { CompareOperator, type Scalar } from "@/api/gen/tagma/segment/v1/expression_pb";
import { tagIs } from "@/api/people";
import { fromExpression } from "@/conditions/model/fromTree";
import {
  column,
  compare,
  conjuncts,
  leaf,
  number,
  packTree,
  scalarAnd,
  unpackTree,
} from "@/conditions/model/tree";
import { lastDays, windowToScalar } from "@/conditions/model/window";
import type { MethodKeys, TagDocument } from "../tags/document";
import { readDraft } from "./draft";
import { emptyForm, newLayer, type TagForm } from "./form";
import { asCopy, fromDocument } from "./fromDocument";
import { allGaps } from "./gaps";
import type { Syntax } from "./syntax";
import { newForm } from "./templates";
import { previewForm, toDocument, toPreviewDocument } from "./toDocument";

/** Packed trees stand in for text. The browser tests use the server's parser and printer. */
const syntax: Syntax = {
  print: async (tree) => packTree(tree),
  parse: async (text) => unpackTree(text) ?? expect.unreachable(text),
  printRow: async (condition) => packTree(leaf(condition)),
  parseRow: async (text) => unpackTree(text)?.kind.value as Scalar,
};

const where = (...parts: (Scalar | undefined)[]) =>
  packTree(leaf(scalarAnd(parts.flatMap(conjuncts)) ?? expect.unreachable()));
const cityIs = (city: string) => tagIs({ name: "city", kind: "category" }, city);
const expensive = compare(CompareOperator.GT, column("amount"), number("100"));
const twoColumns = compare(CompareOperator.GT, column("amount"), column("list_price"));
const base = { tag: "t", kind: "category", level: "derived", sensitivity: "internal" };
const visits = { table: "visits", event: ["treatment"] };
const asJson = (value: unknown) => JSON.parse(JSON.stringify(value));

/** Opens a document, passes the form through the URL, and saves it. */
async function reopened(document: TagDocument): Promise<TagDocument> {
  const form =
    readDraft(JSON.stringify(await fromDocument(document, 7n, syntax))) ?? expect.unreachable();
  expect(allGaps(form, "zh", new Set(["t"]))).toEqual([]);
  return asJson(await toDocument(form, "zh", syntax));
}

describe("a document is saved as it was opened", () => {
  const count = { ...visits, function: "count" } as const;
  test.each<[string, MethodKeys]>([
    ["a prediction", { predict: { ...visits, horizon: 30 } }],
    [
      "a prediction with every key",
      {
        predict: {
          ...visits,
          where: where(expensive),
          horizon: 90,
          negate: true,
          eligible: { table: "orders", where: where(twoColumns), days: 180 },
          include: ["members.gender"],
          exclude: ["clicks", "orders.coupon"],
        },
      },
    ],
    ["people who were ever eligible", { predict: { ...visits, horizon: 7, eligible: visits } }],
    [
      "a prediction with a condition on the time",
      {
        predict: {
          ...visits,
          horizon: 7,
          where: where(windowToScalar({ kind: "dates", from: "2026-01-01", to: "2026-12-31" })),
        },
      },
    ],
    [
      "expected spend",
      {
        lifetime_value: {
          ...visits,
          value: "spend",
          amount: "paid",
          horizon: 730,
          model: "bg_nbd",
        },
      },
    ],
    [
      "being active",
      { lifetime_value: { ...visits, value: "active", horizon: 365, model: "modified_bg_nbd" } },
    ],
    ["the uplift of a campaign", { uplift: { ...visits, horizon: 14, campaign: "wake_up" } }],
    [
      "the uplift between two groups",
      {
        uplift: {
          ...visits,
          horizon: 7,
          treated: packTree(cityIs("上海")),
          control: packTree(cityIs("杭州")),
          start: "2026-03-01",
        },
      },
    ],
    ["rules", { rules: [{ when: packTree(cityIs("上海")), value: "east" }] }],
    [
      "a default rule",
      {
        rules: [
          { when: packTree(cityIs("上海")), value: "east" },
          { when: "TRUE", value: "other" },
        ],
      },
    ],
    [
      "a count",
      { aggregate: { table: "visits", function: "count_days", days: 90, include_zero: true } },
    ],
    [
      "bins",
      {
        aggregate: {
          ...visits,
          function: "sum",
          column: "amount",
          bins: [{ below: "99.50", value: "low" }, { value: "high" }],
        },
      },
    ],
    ["a filter and days", { aggregate: { ...count, where: where(expensive), days: 30 } }],
    [
      "a calendar window",
      {
        aggregate: {
          ...count,
          where: where(expensive, windowToScalar({ kind: "this", unit: "month" })),
        },
      },
    ],
    [
      "days in `where`, which include future rows",
      { aggregate: { ...count, where: where(windowToScalar(lastDays(30))) } },
    ],
    [
      "two windows",
      {
        aggregate: {
          ...count,
          days: 30,
          where: where(windowToScalar({ kind: "this", unit: "year" })),
        },
      },
    ],
    ["a condition that fits no filter", { aggregate: { ...count, where: where(twoColumns) } }],
    ["first", { first: { ...visits, column: "project" } }],
    ["last known", { last: { ...visits, column: "project", skip_blanks: true } }],
    ["last, also blank", { last: { ...visits, column: "project", skip_blanks: false } }],
    ["last", { last: { ...visits, value: "days_since" } }],
    ["preference", { preference: { ...visits, column: "project", top: 3, amount: "amount" } }],
    [
      "recommend",
      {
        recommend: {
          ...visits,
          column: "project",
          top: 2,
          tags: ["city"],
          only: ["a"],
          include_bought: true,
          separator: " ",
          reasons: { purchase: "{because}", default: "{item}" },
        },
      },
    ],
    [
      "RFM",
      {
        rfm: {
          ...visits,
          amount: "amount",
          recency: "90",
          frequency: "mean",
          monetary: "p80",
          count: "days",
          classes: [..."abcdefgh"],
          non_buyers: "none",
        },
      },
    ],
    ["a column", { source: "members.city" }],
    ["SQL in a dialect", { sql: 'SELECT oneid, "a" AS value FROM people', dialect: "spark" }],
    [
      "a count of orders",
      { aggregate: { table: "visits", function: "count", order: "no", refunds: "amount < 0" } },
    ],
    [
      "RFM over order lines",
      {
        rfm: {
          table: "visits",
          amount: "amount",
          order: "no",
          refunds: "amount < 0",
          recency: "mean",
          frequency: "mean",
          monetary: "mean",
        },
      },
    ],
    ["SQL", { sql: "-- note\nSELECT oneid, 'a' AS value FROM people\n" }],
  ])("%s", async (_, method) => {
    expect(await reopened({ ...base, ...method })).toEqual({ ...base, ...method });
  });

  test("rules whose values are sets", async () => {
    const rules = [
      { when: packTree(cityIs("上海")), value: ["a,b", "[1]"] },
      { when: "TRUE", value: ["c"] },
    ];
    expect(await reopened({ ...base, kind: "set", rules })).toEqual({
      ...base,
      kind: "set",
      rules,
    });
  });

  test("every setting", async () => {
    const document: TagDocument = {
      tag: "t",
      kind: "int",
      source: "members.age",
      level: "base",
      sensitivity: "restricted",
      display: { zh: "年龄", en: "Age", ja: "年齢" },
      category: "基础/人口",
      owner: "crm",
      description: "<b>",
      timezone: "Asia/Tokyo",
      schedule: "*/15 * * * *",
      history: 5,
      on_missing: "keep_last",
      live: true,
      tests: [
        { range: { min: "-1", max: "120" } },
        { range: { max: "2026-01-01" } },
        { rows: { min: "1000" } },
        { drift: { psi_max: "0.2" } },
        { accepted: ["1", "2"] },
      ],
    };
    expect(await reopened(document)).toEqual(document);
  });

  test("coverage, which the form shows in percent", () =>
    fc.assert(
      fc.asyncProperty(fc.integer({ min: 0, max: 1_000_000 }), async (millionths) => {
        const tests = [{ coverage: { min: String(millionths / 1_000_000) } }];
        expect((await reopened({ ...base, sql: "x", tests })).tests).toEqual(tests);
      }),
    ));
});

test("a stored calendar window and filter open as controls", async () => {
  const window = { kind: "previous", unit: "month" } as const;
  const last = { ...visits, where: where(expensive, windowToScalar(window)) };
  const { events } = await fromDocument({ last }, 1n, syntax);
  expect(events).toMatchObject({
    window,
    formula: "",
    rows: { events: ["treatment"], filters: [{ column: "amount" }] },
  });
});

test("labels, order and the way of updating survive an edit", async () => {
  const source = { tag: "t", kind: "category", source: "members.gender" };
  const defaults = { level: "derived", sensitivity: "internal" };
  const variants: TagDocument[] = [
    { values: [{ value: "female", display: { zh: "女" } }, { value: "male" }], refresh: "on_load" },
    { values: ["b", "a"], refresh: "manual" },
    { text: "name" },
  ];
  for (const keys of variants) {
    const document = { ...source, ...defaults, ...keys };
    const form = await fromDocument(document, 1n, syntax);
    expect(readDraft(JSON.stringify(form))).toEqual(form);
    expect(asJson(await toDocument(form, "zh", syntax))).toEqual(document);
  }
});

test("a new preference tag follows its data, and is named after its title", async () => {
  const form = newForm("zh");
  form.method = "preference";
  form.events.rows = { ...form.events.rows, table: "visits", events: ["treatment"] };
  form.preference.column = "project";
  form.settings.display = { zh: " 最爱项目 Top 3 ", en: "" };
  expect(asJson(await toDocument(form, "zh", syntax))).toEqual({
    tag: "最爱项目_top_3",
    display: { zh: "最爱项目 Top 3" },
    level: "derived",
    sensitivity: "internal",
    refresh: "on_load",
    preference: { ...visits, column: "project", top: 3 },
  });
});

test("a copy is a new tag whose kind is inferred again", async () => {
  const stored = await fromDocument({ ...base, display: { en: "A" }, last: visits }, 9n, syntax);
  const copy = asCopy(stored, (title) => `${title} copy`);
  expect(copy).toMatchObject({
    revision: "",
    kind: "",
    settings: { name: "", display: { en: "A copy" } },
  });
});

test("a preview has the layers with a condition, and no default", async () => {
  const unnamed = { ...newLayer(), condition: fromExpression(cityIs("上海")) };
  const form: TagForm = {
    ...emptyForm(),
    rules: { layers: [newLayer("empty"), unnamed], otherwise: "rest" },
  };
  const document = await toPreviewDocument(previewForm(form) ?? expect.unreachable(), syntax);
  expect(document.rules?.map(({ when }) => when)).toEqual([packTree(cityIs("上海"))]);
  expect(previewForm(emptyForm())).toBeUndefined();
});

test("a damaged draft is not opened", () => {
  const form = emptyForm();
  expect(readDraft(JSON.stringify(form))).toEqual(form);
  expect(readDraft(JSON.stringify({ ...form, model: undefined }))?.rules).toEqual(form.rules);
  const damaged = [
    null,
    [],
    { ...form, method: "x" },
    { ...form, revision: "1e3" },
    { ...form, settings: null },
    { ...form, rules: { otherwise: "", layers: [null] } },
    { ...form, model: { ...form.model, treated: { items: [1] } } },
    { ...form, rfm: { ...form.rfm, classes: [1] } },
  ];
  for (const value of damaged) expect(readDraft(JSON.stringify(value))).toBeUndefined();
  expect(readDraft(JSON.stringify(form).slice(0, -9))).toBeUndefined();
});
