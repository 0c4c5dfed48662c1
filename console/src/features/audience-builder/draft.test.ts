// The draft's two views and undo history, the layout of text, completion, and names.
import { expect, test } from "vitest";
import { inList } from "@/api/people";
import { emptyGroup } from "@/conditions/model/fromTree";
import { completionPlace } from "./completion";
import { isName, nameFrom } from "./document";
import {
  emptyDraft,
  readDraft,
  record,
  redo,
  startHistory,
  undo,
  withCards,
  withParsedText,
  withText,
} from "./draft";
import { breakLines, hasComments, rangeAt, rangeOfName } from "./tokens";

test("typing in one field is one undo step, and a new change ends redo", () => {
  const typed = (text: string) => withText(emptyDraft(), text);
  let history = startHistory(typed(""));
  for (const text of ["a", "ab"]) history = record(history, typed(text), { typing: "field" });
  history = record(history, typed("ab!"), { amend: true });
  history = record(history, typed("clicked"));
  expect(
    [undo(history), undo(undo(history)), redo(undo(history))].map(({ present }) => present.text),
  ).toEqual(["ab!", "", "clicked"]);
  expect(record(undo(history), typed("other")).future).toEqual([]);
});

test("text stays as written until a card changes, and cards that text cannot hold survive it", () => {
  const disabled = { id: "a", kind: "list", name: "staff", disabled: true } as const;
  const text = "LIST('vip') -- why";
  const parsed = withParsedText(
    withText({ mode: "text", cards: emptyGroup("and", [disabled]), revision: "7" }, text),
    inList("vip"),
  );
  expect(parsed).toMatchObject({
    mode: "cards",
    text,
    cards: { items: [{ name: "vip" }, disabled] },
  });
  expect(withCards(parsed, parsed.cards)).toEqual({
    mode: "cards",
    cards: parsed.cards,
    revision: "7",
  });
  expect(readDraft(JSON.stringify(parsed))).toEqual(parsed);
  expect(["{", "null", '{"cards":[]}'].map(readDraft)).toEqual([undefined, undefined, undefined]);
});

test("only top-level operands get their own line, and quotes hide comments", () => {
  expect(breakLines("a BETWEEN 1 AND 2 AND (b OR c) AND d = 'x AND y'")).toBe(
    "a BETWEEN 1 AND 2\nAND (b OR c)\nAND d = 'x AND y'",
  );
  expect(["a -- b", "a /* b */", "a = '--'"].map(hasComments)).toEqual([true, true, false]);
});

test("a problem underlines its token", () => {
  expect(rangeAt("age == 25", 4)).toEqual({ from: 4, to: 6 });
  expect(rangeAt("age > ", 6)).toEqual({ from: 4, to: 5 });
  expect(rangeOfName("a AND Gendr = 1", { name: "gendr" })).toEqual({ from: 6, to: 11 });
});

test.each([
  ["a AND 城|", { kind: "name", typed: "城", table: undefined }],
  ["city = '上|'", { kind: "value", field: "city", typed: "上", quoted: true }],
  ["city NOT IN ('a', |", { kind: "value", field: "city", quoted: false }],
  ["has_any(interests, '|", { kind: "value", field: "interests" }],
  ["NOT segment('v|')", { kind: "segment", typed: "v" }],
  ["EXISTS (SELECT 1 FROM vi|", { kind: "table" }],
  ["(SELECT sum(am|) FROM visits)", { kind: "name", table: "visits" }],
  ["funnel_step(60, visits, event = '|", { kind: "value", field: "event", table: "visits" }],
  ["EXISTS (SELECT 1 FROM visits) AND ci|", { kind: "name", table: undefined }],
])("completes %s", (marked, expected) => {
  expect(completionPlace(marked.replace("|", ""), marked.indexOf("|"))).toMatchObject(expected);
});

test.each(["a -- ci", "city = 'a'", "age > 2"])("offers nothing after %s", (text) => {
  expect(completionPlace(text, text.length)).toBeUndefined();
});

test("a display name gives a valid technical name", () => {
  expect(["沉睡客户（上海）", "618 VIP!", "🎉"].map(nameFrom)).toEqual([
    "沉睡客户_上海",
    "_618_vip",
    "",
  ]);
  expect([nameFrom("客".repeat(100)), "1a", "a b"].map(isName)).toEqual([true, false, false]);
});
