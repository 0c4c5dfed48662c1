// Expression trees to cards. A card is used only if it converts back to exactly the same tree.
import {
  type Amount,
  CompareOperator,
  type Expression,
  type Scalar,
  SetOperator,
} from "@/api/gen/tagma/segment/v1/expression_pb";
import { HUNDRED_PERCENT, PERCENT_SCALE } from "./gaps";
import { nodeId } from "./ids";
import { rowsFromConjuncts, rowsFromScalar } from "./rows";
import { AGGREGATES, CHANGES, cardTree, SPAN_SECONDS } from "./toTree";
import { conjuncts, descendants, packTree, sameExpression } from "./tree";
import type { Card, ConditionNode, Group, Junction, Measure, Portion, Span } from "./types";
import { printScaled, readScaled } from "./values";
import { testFromScalar } from "./valueTest";
import { splitWindow } from "./window";

export function emptyGroup(op: Junction = "and", items: ConditionNode[] = []): Group {
  return { id: nodeId(), kind: "group", op, items };
}

function keyOf<K extends string, V>(
  table: Record<K, V>,
  test: (value: V) => boolean,
): K | undefined {
  return (Object.keys(table) as K[]).find((key) => test(table[key]));
}

function numberOf(node: Scalar | undefined): string {
  const value = node?.kind.case === "literal" ? node.kind.value.value : undefined;
  return value?.case === "number" ? value.value : "";
}

function tagCards(condition: Scalar): Card[] {
  const subject = descendants(condition).find(
    (node) => node.kind.case === "tag" || node.kind.case === "versionedTag",
  );
  const test = subject && testFromScalar(condition, subject);
  if (!subject || !test) return [];
  const { kind } = subject;
  if (kind.case === "tag") return [{ id: nodeId(), kind: "tag", tag: kind.value, test }];
  if (kind.case !== "versionedTag" || !kind.value.choice.case) return [];
  const version = { case: kind.value.choice.case, value: Number(kind.value.choice.value) };
  return [{ id: nodeId(), kind: "tag", tag: kind.value.tag, version, test }];
}

function rowsInWindow(table: string, filter: Scalar | undefined) {
  const { rest, window } = splitWindow(conjuncts(filter));
  const rows = rowsFromConjuncts(table, rest);
  return rows && { rows, window };
}

function measuredRows(query: Scalar | undefined) {
  if (query?.kind.case !== "subquery") return undefined;
  const { aggregate: wanted, rows } = query.kind.value;
  const aggregate = keyOf(AGGREGATES, (value) => value === wanted);
  const [argument, filter] =
    aggregate === "count" ? [undefined, ...query.operands] : query.operands;
  const selected = rowsInWindow(rows?.table ?? "", filter);
  if (!aggregate || !selected) return undefined;
  const { table = "", name = "" } = argument?.kind.case === "column" ? argument.kind.value : {};
  const measure: Measure = {
    aggregate,
    column: aggregate === "metric" && table ? `${table}.${name}` : name,
  };
  return { ...selected, measure };
}

function eventCards(condition: Scalar): Card[] {
  const base = { id: nodeId(), kind: "event", did: true } as const;
  if (condition.kind.case === "exists") {
    const selected = rowsInWindow(condition.kind.value.table, condition.operands[0]);
    return selected ? [{ ...base, ...selected }] : [];
  }
  const [query] = condition.operands;
  const found = measuredRows(query);
  const test = query && found && testFromScalar(condition, query);
  if (!found || test?.type !== "number") return [];
  return [{ ...base, rows: found.rows, window: found.window, having: { ...found.measure, test } }];
}

export function spanOf(seconds: bigint): Span {
  const unit = keyOf(SPAN_SECONDS, (size) => Number(seconds) % size === 0) ?? "second";
  return { amount: String(Number(seconds) / SPAN_SECONDS[unit]), unit };
}

function sequenceCards(condition: Scalar): Card[] {
  const call = condition.kind.case === "compare" ? condition.operands[0] : condition;
  if (call?.kind.case !== "sequence" && call?.kind.case !== "funnelStep") return [];
  const { table, hasWhere } = call.kind.value;
  const operands = [...call.operands];
  const { window } = splitWindow(conjuncts(hasWhere ? operands.pop() : undefined));
  const funnel = call.kind.case === "funnelStep" ? call.kind.value : undefined;
  const without = funnel?.hasExclude ? rowsFromScalar(table, operands.pop()) : undefined;
  const selections = operands.map((step) => rowsFromScalar(table, step));
  if (!selections.every((rows) => rows !== undefined)) return [];
  const steps = selections.map((rows) => ({ id: nodeId(), rows }));
  const card = {
    id: nodeId(),
    kind: "sequence" as const,
    steps,
    window,
    modes: funnel ? [...funnel.modes] : [],
  };
  if (!funnel) return [card];
  const step = Number(numberOf(condition.operands[1]));
  const exactly = condition.kind.value === CompareOperator.EQ;
  if (!Number.isInteger(step) || step < 1 || step > steps.length) return [];
  const reached = exactly || step < steps.length ? { step, exactly } : undefined;
  const gap = funnel.gapS === undefined ? undefined : spanOf(funnel.gapS);
  return [{ ...card, within: spanOf(funnel.windowS), gap, without, reached }];
}

function growthCards(condition: Scalar): Card[] {
  const [call, threshold] = condition.operands;
  if (call?.kind.case !== "growth") return [];
  const current = measuredRows(call.operands[0]);
  const change = keyOf(CHANGES, (op) => op === condition.kind.value);
  const ratio = readScaled(numberOf(threshold), PERCENT_SCALE + 2);
  if (current?.window.kind !== "last" || !change || ratio === undefined) return [];
  const { kind: _, ...period } = current.window;
  const difference = ratio - HUNDRED_PERCENT;
  const card = {
    id: nodeId(),
    kind: "growth" as const,
    rows: current.rows,
    measure: current.measure,
    period,
    change,
    percent: printScaled(difference < 0n ? -difference : difference, PERCENT_SCALE),
    fromZero: call.kind.value.infinite,
  };
  return [
    { ...card, against: "previous" },
    { ...card, against: "lastYear" },
  ];
}

function portionOf(amount: Amount | undefined): Portion {
  return amount?.kind.case === "percentMillionths"
    ? { amount: printScaled(BigInt(amount.kind.value), PERCENT_SCALE), unit: "percent" }
    : { amount: String(amount?.kind.value ?? ""), unit: "people" };
}

function candidates({ kind }: Expression): Card[] {
  const id = nodeId();
  switch (kind.case) {
    case "leaf":
      return [tagCards, eventCards, sequenceCards, growthCards].flatMap((recognize) =>
        recognize(kind.value),
      );
    case "segment":
    case "list":
      return [{ id, kind: kind.case, name: kind.value }];
    case "top": {
      const metric = kind.value.metric?.kind;
      const tag = metric?.case === "tag" ? metric.value : "";
      return [
        { id, kind: "top", tag, portion: portionOf(kind.value.amount), within: emptyGroup() },
      ];
    }
    case "sample": {
      const seed = String(kind.value.seed);
      return [
        { id, kind: "sample", seed, portion: portionOf(kind.value.amount), within: emptyGroup() },
      ];
    }
    default:
      return [];
  }
}

function negated(node: ConditionNode): ConditionNode {
  if (node.kind === "event" && node.did && !node.having && !node.excluded)
    return { ...node, did: false };
  return { ...(node.excluded ? emptyGroup("and", [node]) : node), excluded: true };
}

function nodeFromTree(tree: Expression): ConditionNode {
  const [operand] = tree.operands;
  if (tree.kind.case === "operator" && operand) {
    if (tree.kind.value === SetOperator.NOT) return negated(nodeFromTree(operand));
    return emptyGroup(
      tree.kind.value === SetOperator.OR ? "or" : "and",
      tree.operands.map(nodeFromTree),
    );
  }
  // The candidates of `top` and `sample` are converted separately, as a group.
  const head = { ...tree, operands: [] };
  const card = candidates(head).find((candidate) => {
    const rebuilt = cardTree(candidate);
    return rebuilt && sameExpression(rebuilt, head);
  });
  if (!card) return { id: nodeId(), kind: "formula", tree: packTree(tree) };
  return operand && (card.kind === "top" || card.kind === "sample")
    ? { ...card, within: fromExpression(operand) }
    : card;
}

/** The cards of an expression. What fits no card becomes a formula card, so nothing is lost. */
export function fromExpression(tree: Expression): Group {
  if (tree.kind.case === "operator" && tree.kind.value === SetOperator.ALL) return emptyGroup();
  const node = nodeFromTree(tree);
  return node.kind === "group" && !node.excluded ? node : emptyGroup("and", [node]);
}
