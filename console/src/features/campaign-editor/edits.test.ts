// Edits keep a journey valid, its document means the same, and its drawing has no overlaps.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { CARD_WIDTH, END_HEIGHT, LABEL_WIDTH, layout } from "@/features/campaigns/canvas/layout";
import {
  allEdges,
  documentOf,
  isGraph,
  type LinkedStep,
  linked,
  type Steps,
} from "@/features/campaigns/graph";
import { STEP_KINDS, type Step } from "@/features/campaigns/spec";
import { insert, newId, newStep, redirect, remove, swap, swappable, targetsFor } from "./edits";
import { gapsOf } from "./gaps";

const journeyOf = (steps: Step[]) =>
  linked({ campaign: "c", audience: "TRUE", start: { once: true }, steps });
const stepsOf = (...steps: Step[]) => journeyOf(steps).steps;
const arrows = (steps: Steps) =>
  allEdges(steps).map(({ from, name, to }) => `${from} ${name} ${to}`);
const edge = (steps: Steps, arrow: string) =>
  allEdges(steps).filter((_, index) => arrows(steps)[index] === arrow);

const wait = "1d";
const DIAMOND = stepsOf(
  { id: "fork", branch: [{ name: "vip", if: "vip", then: "left" }], next: "right" },
  { id: "left", wait, next: "join" },
  { id: "right", wait },
  { id: "join", wait },
);

test("steps without IDs keep their positions as IDs when one is inserted", () => {
  const steps = stepsOf({ wait: "1d" }, { wait: "2d" });
  const added = insert(steps, edge(steps, "1 next 2"), { id: "w", ...newStep("wait_for", "") });
  expect(JSON.parse(JSON.stringify(documentOf(journeyOf(added)).steps))).toEqual([
    { id: "1", wait: "1d" },
    { id: "w", wait_for: { table: "", timeout: "1d", then: "end" } },
    { id: "2", wait: "2d" },
  ]);
});

test("a new branch rejoins, and a step before a join gets all its edges", () => {
  const line = stepsOf({ id: "a", wait });
  const branched = insert(line, edge(line, " next a"), { id: "b", ...newStep("branch", "x") });
  expect(arrows(branched)).toEqual([" next b", "b x a", "b next a", "a next end"]);
  const into = allEdges(DIAMOND).filter(({ to }) => to === "join");
  expect(arrows(insert(DIAMOND, into, { id: "new", wait })).slice(3)).toEqual([
    "left next new",
    "right next new",
    "new next join",
    "join next end",
  ]);
});

test("removing a fork keeps its longest path, and a wait forgets a removed message", () => {
  const longer = insert(DIAMOND, edge(DIAMOND, "right next join"), { id: "more", wait });
  expect(remove(longer, "fork").map(({ id }) => id)).toEqual(["right", "more", "join"]);
  const steps = stepsOf(
    { id: "sms", send: { channel: "sms" } },
    { wait_for: { click: "sms", timeout: wait, then: "end" } },
  );
  expect(remove(steps, "sms").map(({ wait_for }) => wait_for?.click)).toEqual([""]);
});

test("only neighbours on one path change places", () => {
  expect(swappable(DIAMOND)).toEqual([]);
  const line = stepsOf({ wait }, { wait }, { wait });
  const orders = swappable(line).map((pair) => swap(line, pair).map(({ id }) => id));
  expect(orders).toEqual([
    ["2", "1", "3"],
    ["1", "3", "2"],
  ]);
});

test("a new step of a started campaign cannot get the ID of an earlier version's step", () => {
  expect(newId("send", 0, ["send_1"])).toBe("send_2");
  expect(newId("send", 2, ["send_v3_1"])).toBe("send_v3_2");
});

test.each<[string, Step[]]>([
  ["a cycle", [{ wait }, { wait, next: "1" }]],
  ["an unreachable step", [{ wait, next: "end" }, { wait }]],
  ["an unknown target", [{ wait, next: "nowhere" }]],
  ["a repeated ID", [{ id: "2", wait, next: "end" }, { wait }]],
  ["the ID `end`", [{ id: "end", wait }]],
])("a draft with %s is not a graph", (_, steps) => {
  expect(isGraph(stepsOf(...steps))).toBe(false);
});

test("gaps name the step and what it lacks", () => {
  const send = (text: string) => ({ channel: "sms", content: { text } });
  const click = (id: string) => ({ click: id, timeout: wait, then: "end" });
  const journey = journeyOf([
    { id: "early", wait_for: click("linked") },
    { id: "plain", send: send("link(s)") },
    { id: "linked", send: send("{{ link('https://example.com') }}") },
    { id: "no_link", wait_for: click("plain") },
    { id: "fine", wait_for: click("linked") },
    { id: "keyed", wait_for: { table: "visits", key: "id", timeout: wait, then: "end" } },
    { id: "cleared", set_tag: { tag: "called", value: null } },
    { id: "false", set_tag: { tag: "called", value: false } },
    { id: "gone", send: { channel: "deleted" } },
    { id: "event", branch: [{ name: "big", event: "amount > 5", then: "end" }] },
    { id: "twins", split: ["A", "A"].map((name) => ({ name, then: "end" })) },
  ]);
  const { cards } = gapsOf(journey, (channel) => (channel === "sms" ? [] : undefined));
  expect(Object.fromEntries(cards)).toEqual({
    early: "click",
    no_link: "link",
    keyed: "key",
    gone: "channel",
    event: "startEvent",
    twins: "names",
  });
});

/** Journeys that result from random edits. */
const journeys = fc
  .array(fc.tuple(fc.nat(9), fc.nat(), fc.nat()), { maxLength: 45, size: "max" })
  .map((edits) => {
    let steps: LinkedStep[] = [];
    for (const [index, [action, first, second]] of edits.entries()) {
      const edges = allEdges(steps);
      const at = edges[first % edges.length];
      if (!at) throw new Error("the entry always has an edge");
      const [targets, pairs] = [targetsFor(steps, at), swappable(steps)];
      const [target, pair] = [targets[second % targets.length], pairs[second % pairs.length]];
      const kinds = [...STEP_KINDS, "branch", "split"] as const;
      const step = { id: `s${index}`, ...newStep(kinds[second % kinds.length] ?? "wait", "x") };
      if (action === 0) steps = remove(steps, at.from);
      else if (action === 1 && pair) steps = swap(steps, pair);
      else if (action < 4 && target) steps = redirect(steps, at, target.id);
      else steps = insert(steps, [at], step);
    }
    return steps;
  });

test("any edits give a graph, which its document keeps", () => {
  fc.assert(
    fc.property(journeys, (steps) => {
      expect(isGraph(steps)).toBe(true);
      const saved = JSON.stringify(documentOf(journeyOf(steps)));
      expect(arrows(linked(JSON.parse(saved)).steps)).toEqual(arrows(steps));
    }),
  );
});

interface Box {
  left: number;
  right: number;
  top: number;
  bottom: number;
}

const overlap = (a: Box, b: Box) =>
  a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;

test("nothing in a drawing overlaps, and no line crosses a card", () => {
  const heightOf = (id: string) => 56 + 30 * (Number(id.slice(1)) % 4);
  const box = ({ x, y }: { x: number; y: number }, width: number, height: number): Box => ({
    left: x - width / 2,
    right: x + width / 2,
    top: y,
    bottom: y + height,
  });
  fc.assert(
    fc.property(journeys, (steps) => {
      const { cards, edges, width, height } = layout(steps, heightOf);
      const solid = [...cards].map(([id, at]) => box(at, CARD_WIDTH, heightOf(id)));
      const marks = edges.flatMap(({ label, end, stem }) =>
        [label, end, { ...stem, y: stem.y - END_HEIGHT / 2 }].flatMap((at) =>
          at ? [box(at, LABEL_WIDTH, END_HEIGHT)] : [],
        ),
      );
      const all = [...solid, ...marks];
      expect(all.filter((a) => all.some((b) => a !== b && overlap(a, b)))).toEqual([]);
      expect(all.filter((a) => a.left < 0 || a.right > width || a.bottom > height)).toEqual([]);
      for (const { edge, points, end } of edges) {
        expect(points.at(-1)).toEqual(end ?? cards.get(edge.to));
        const crossing = points.slice(1).filter((to, index) => {
          const from = points[index] ?? to;
          const [left, right] = [Math.min(from.x, to.x), Math.max(from.x, to.x)];
          const line = { left, right, top: from.y, bottom: to.y };
          return to.y < from.y || solid.some((card) => overlap(card, line));
        });
        expect(crossing).toEqual([]);
      }
    }),
  );
});

test("branches keep their order, and a join is centred below its fork", () => {
  const { cards } = layout(DIAMOND, () => 60);
  const x = (id: string) => cards.get(id)?.x;
  expect(["left", "fork", "join", "right"].map(x)).toEqual([140, 292, 292, 444]);
});

test("a new message starts with the only channel that suits it", () => {
  const sms = { value: "sms", mode: "send", kind: { addressType: "phone" } };
  const robot = { value: "robot", mode: "send", kind: { addressType: "staff" } };
  const channels = [{ ...sms, value: "ads", mode: "sync" }, robot, sms];
  expect(newStep("send", "", channels).send?.channel).toBe("sms");
  expect(newStep("alert", "", channels).alert?.channel).toBe("robot");
  expect(newStep("send", "", [sms, { ...sms, value: "other" }]).send?.channel).toBe("");
  expect(newStep("alert", "", [sms]).alert?.channel).toBe("");
});
