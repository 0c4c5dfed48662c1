// Cards as sentences.
import { FunnelMode } from "@/api/gen/tagma/segment/v1/expression_pb";
import { isCodeColumn } from "@/features/tags/codes";
import { isCode as isCodeTag } from "@/features/tags/values";
import { isTime, OPERATORS, POSITIVE } from "./model/operators";
import type {
  Card,
  ConditionNode,
  EventCard,
  Group,
  Measure,
  Operator,
  Portion,
  RowSelection,
  SequenceCard,
  SpanUnit,
  TagCard,
  Test,
  TimeUnit,
  TimeWindow,
  ValueType,
} from "./model/types";
import { childGroup } from "./model/walk";
import type { T } from "./texts";
import {
  columnName,
  eventName,
  isStateTable,
  metricName,
  segmentName,
  tableName,
  tagName,
  type Vocabulary,
} from "./vocabulary";

const COMPARISONS = ["eq", "ne", "lt", "le", "gt", "ge"] as const;
const FRAMED = ["withinLast", "withinNext", "since", "olderThan", "anniversaryWithin"] as const;
const VALUES_SHOWN = 5;
const BLANK = "…";

export const MODES = [
  [FunnelMode.STRICT_ORDER, "mode.strictOrder"],
  [FunnelMode.REENTRY, "mode.reentry"],
  [FunnelMode.STRICT_INCREASE, "mode.strictIncrease"],
] as const;

const tidy = (sentence: string) => sentence.replace(/ {2,}/g, " ").trim();

export function operatorWords(t: T, op: Operator, type: ValueType): string {
  const comparison = COMPARISONS.find((each) => each === op);
  return comparison && isTime(type) ? t(`dateOp.${comparison}`) : t(`op.${op}`);
}

/** The text that places an operator and its value. */
export const testFrame = (op: Operator) =>
  `test.${FRAMED.find((each) => each === op) ?? "plain"}` as const;

export function operatorMenuWords(t: T, op: Operator, type: ValueType): string {
  const comparison = COMPARISONS.find((each) => each === op);
  if (comparison && !isTime(type)) return t(`menu.${comparison}`);
  const placeholders: Partial<Record<string, string>> = { duration: t("someDays"), days: "N" };
  return tidy(
    t(testFrame(op), { op: operatorWords(t, op, type), value: placeholders[OPERATORS[op].input] }),
  );
}

export const unitWords = (t: T, unit: TimeUnit | SpanUnit, amount: string) =>
  t(`unit.${unit}`, { count: amount === "1" ? 1 : 2 });

const lengthWords = (t: T, { amount, unit }: { amount: string; unit: TimeUnit | SpanUnit }) =>
  `${amount || BLANK} ${unitWords(t, unit, amount)}`;

/** A month, weekday, quarter or day of the month, given by its number. */
export function partWords({ t, language }: Vocabulary, op: Operator, value: string): string {
  const name = (options: Intl.DateTimeFormatOptions, month: number, day: number) =>
    // 2024 begins on a Monday.
    new Date(Date.UTC(2024, month - 1, day)).toLocaleDateString(language, {
      ...options,
      timeZone: "UTC",
    });
  if (op === "monthIn") return name({ month: "long" }, Number(value), 1);
  if (op === "weekdayIn") return name({ weekday: "long" }, 1, Number(value));
  return op === "quarterIn" ? t("quarter", { quarter: value }) : t("monthDay", { day: value });
}

export function listWords({ t, f }: Vocabulary, values: string[]): string {
  const shown = f.list(values.slice(0, VALUES_SHOWN).map((value) => value || t("values.empty")));
  return values.length > VALUES_SHOWN
    ? t("values.extra", { values: shown, count: values.length - VALUES_SHOWN })
    : shown;
}

/** Values of a tag by their labels, in the tag's order. */
export function choiceWords(v: Vocabulary, values: string[], tag = ""): string {
  const sorted = v.values.sorted(tag, values, (value) => value);
  return listWords(
    v,
    sorted.map((value) => v.values.label(tag, value)),
  );
}

/** What a test applies to. */
interface Subject {
  words: string;
  tag?: string;
  /** Its numbers get no thousands separators. */
  isCode?: boolean;
}

function operandWords(
  v: Vocabulary,
  subject: Subject,
  { op, type, values, unit = "day" }: Test,
): string {
  const { input } = OPERATORS[op];
  const isAmount = type === "number" && !subject.isCode;
  const shown = (value = "") => (isAmount ? v.f.number(value) : value) || BLANK;
  if (input === "none") return "";
  if (input === "choices") return choiceWords(v, values, subject.tag) || BLANK;
  if (input === "parts")
    return (
      listWords(
        v,
        values.map((value) => partWords(v, op, value)),
      ) || BLANK
    );
  if (input === "duration") return lengthWords(v.t, { amount: values[0] ?? "", unit });
  if (input === "range" || input === "partRange")
    return v.t("range", { low: shown(values[0]), high: shown(values[1]) });
  return shown(values[0]);
}

function testWords(v: Vocabulary, subject: Subject, test: Test): string {
  const op = operatorWords(v.t, test.op, test.type);
  return `${subject.words} ${v.t(testFrame(test.op), { op, value: operandWords(v, subject, test) })}`.trim();
}

export function windowKindWords(t: T, window: TimeWindow): string {
  return window.kind === "this" || window.kind === "previous"
    ? t(`window.${window.kind}.${window.unit}`)
    : t(`window.${window.kind}`);
}

export function windowWords(t: T, window: TimeWindow): string {
  const kind = windowKindWords(t, window);
  if (window.kind === "last") return `${kind} ${lengthWords(t, window)}`;
  if (window.kind === "ago")
    return t("window.ago.frame", { ...window, kind, unit: unitWords(t, window.unit, "") });
  if (window.kind === "dates") return t("window.dates.frame", { ...window, kind });
  return window.kind === "all" ? "" : kind;
}

export function eventsWords(
  v: Vocabulary,
  { table, events }: RowSelection,
  withTable = true,
): string {
  if (!table) return BLANK;
  const event = listWords(
    v,
    events.map((name) => eventName(v, table, name)),
  );
  if (!withTable && !v.events.has(table)) return event || v.t("anyRow");
  return event ? v.t("tableEvent", { table: tableName(v, table), event }) : tableName(v, table);
}

export function rowsWords(v: Vocabulary, rows: RowSelection, withTable = true): string {
  const filters = rows.filters.map(({ column, test }) => {
    const isCode = isCodeColumn(v.tables.get(rows.table), column);
    return testWords(v, { words: columnName(v, rows.table, column), isCode }, test);
  });
  const events = eventsWords(v, rows, withTable);
  return filters.length
    ? v.t("filtered", { rows: events, filters: filters.join(` ${v.t(rows.match)} `) })
    : events;
}

/** A measure without its column. A business event has lines, of which an order can have several. */
export function aggregateWords(
  v: Vocabulary,
  table: string,
  { aggregate, column }: Measure,
): string {
  if (aggregate === "metric")
    return column === `${table}.count` ? v.t("measure.count") : metricName(v, column);
  if (aggregate === "count") return v.t(isStateTable(v, table) ? "state.count" : "measure.count");
  if (aggregate === "sum" || aggregate === "distinct" || !v.events.has(table))
    return v.t(`measure.${aggregate}`);
  return v.t(`measure.lines.${aggregate}`);
}

function measureWords(v: Vocabulary, table: string, measure: Measure): string {
  const aggregate = aggregateWords(v, table, measure);
  if (measure.aggregate === "count" || measure.aggregate === "metric") return aggregate;
  return v.t("measure.of", { aggregate, column: columnName(v, table, measure.column) || BLANK });
}

/** People do events, but they have rows of other tables. */
export function verbWords(v: Vocabulary, table: string, did: boolean): string {
  if (v.tables.get(table)?.kind === "attributes") return v.t(did ? "has" : "hasNot");
  if (isStateTable(v, table)) return v.t(did ? "state.has" : "state.hasNot");
  if (v.events.has(table)) return v.t(did ? "had" : "hadNot");
  return v.t(did ? "did" : "didNot");
}

function eventWords(v: Vocabulary, { did, rows, window, having }: EventCard): string {
  return v.t(isStateTable(v, rows.table) ? "card.state" : "card.event", {
    verb: verbWords(v, rows.table, did),
    rows: rowsWords(v, rows),
    having:
      did && having
        ? testWords(v, { words: measureWords(v, rows.table, having) }, having.test)
        : "",
    window: windowWords(v.t, window),
  });
}

export function reachedWords(t: T, reached: SequenceCard["reached"]): string {
  return reached
    ? t(reached.exactly ? "sequence.exactly" : "sequence.atLeast", { step: reached.step })
    : t("sequence.all");
}

function sequenceWords(v: Vocabulary, card: SequenceCard): string {
  const { t } = v;
  const steps = card.steps.map((step, index) => rowsWords(v, step.rows, index === 0)).join(" → ");
  const main = tidy(t("card.sequence", { steps, window: windowWords(t, card.window) }));
  if (!card.within) return main;
  const clauses = [
    t("sequence.within", {
      reached: reachedWords(t, card.reached),
      span: lengthWords(t, card.within),
    }),
    card.gap && t("sequence.gap", { span: lengthWords(t, card.gap) }),
    card.without && t("sequence.without", { rows: rowsWords(v, card.without, false) }),
    ...MODES.map(([mode, key]) => card.modes.includes(mode) && t(key)),
  ].flatMap((clause) => (clause ? [clause.charAt(0).toLowerCase() + clause.slice(1)] : []));
  return [main, ...clauses].join(t("words.clauses"));
}

function portionWords({ t, f }: Vocabulary, { amount, unit }: Portion): string {
  return unit === "percent" ? `${amount}%` : `${f.number(amount)} ${t("unit.people")}`;
}

export function versionWords({ t }: Vocabulary, version: TagCard["version"]): string {
  if (!version) return t("version.current");
  if (version.case === "back" && version.value === 1) return t("version.previous");
  return t(`version.${version.case}`, { number: version.value });
}

function ownWords(v: Vocabulary, card: Card, printed: Printed): string {
  const { t } = v;
  switch (card.kind) {
    case "tag": {
      const tag = tagName(v, card.tag) || BLANK;
      const subject = card.version
        ? t("words.inVersion", { tag, version: versionWords(v, card.version) })
        : tag;
      const known = v.tags.get(card.tag);
      const isCode = known && isCodeTag(known);
      const words = testWords(v, { words: subject, tag: card.tag, isCode }, card.test);
      return card.includeMissing && POSITIVE[card.test.op]
        ? t("words.orMissing", { words })
        : words;
    }
    case "event":
      return eventWords(v, card);
    case "sequence":
      return sequenceWords(v, card);
    case "growth": {
      const words = t("card.growth", {
        rows: rowsWords(v, card.rows),
        measure: measureWords(v, card.rows.table, card.measure),
        period: lengthWords(t, card.period),
        change: t(`growth.${card.change}`),
        percent: `${card.percent}%`,
        against: t(`growth.${card.against}`),
      });
      return card.fromZero ? `${words} (${t("growth.fromZero")})` : words;
    }
    case "top":
      return t("card.top", {
        portion: portionWords(v, card.portion),
        tag: tagName(v, card.tag) || BLANK,
      });
    case "sample":
      return t("card.sample", { portion: portionWords(v, card.portion), seed: card.seed });
    case "formula":
      return card.text || printed?.get(card.tree ?? "") || t("kind.formula");
    case "segment":
      return t("card.segment", { name: segmentName(v, card.name) });
    case "list":
      return t("card.list", { name: card.name });
  }
}

/** The text of formula cards, by packed tree. */
export type Printed = ReadonlyMap<string, string> | undefined;

/** The sentence of an item beside others, in parentheses if it can have operators of its own. */
export function clauseWords(v: Vocabulary, item: ConditionNode, printed?: Printed): string {
  const words = nodeWords(v, item, printed);
  const compound = item.kind === "formula" || !!childGroup(item)?.items.length;
  return compound && !item.excluded ? v.t("words.nested", { words }) : words;
}

/** The sentence of each enabled item of a group. */
export function clauses(v: Vocabulary, group: Group, printed?: Printed): string[] {
  const items = group.items.filter((item) => !item.disabled);
  return items.map((item) => (items.length > 1 ? clauseWords : nodeWords)(v, item, printed));
}

/** A card or group as one sentence. Disabled cards inside it are omitted. */
export function nodeWords(v: Vocabulary, node: ConditionNode, printed?: Printed): string {
  let words: string;
  if (node.kind === "group") {
    words = clauses(v, node, printed).join(` ${v.t(node.op)} `) || v.t("group");
  } else {
    words = tidy(ownWords(v, node, printed));
    if ((node.kind === "top" || node.kind === "sample") && node.within.items.length > 0) {
      words = v.t("words.within", { card: words, within: nodeWords(v, node.within, printed) });
    }
  }
  return node.excluded ? v.t("words.excluded", { words }) : words;
}
