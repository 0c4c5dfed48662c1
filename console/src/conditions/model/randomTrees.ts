// Random expression trees for tests: shapes that fit a card, near misses, and anything else.
// It shares no code with the cards.
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import {
  AggregateFunction,
  Function as Builtin,
  CompareOperator,
  type DatePart,
  DateUnit,
  type Expression,
  ExpressionSchema,
  LogicOperator,
  type ScalarSchema,
  SetOperator,
} from "@/api/gen/tagma/segment/v1/expression_pb";

type Value = MessageInitShape<typeof ScalarSchema>;
type People = MessageInitShape<typeof ExpressionSchema>;

const TEXTS = [
  "上海",
  "a",
  "",
  "it's",
  "50%",
  "<b>",
  "two  spaces",
  "x AND y",
  "-- no comment",
  "line\nbreak",
];
const NUMBERS = [
  "0",
  "1",
  "2",
  "3",
  "7",
  "-4",
  "0.8",
  "1.2",
  "1.20",
  "5.",
  "400",
  "99999999999999999999999999",
];

function generator(random: () => number) {
  const pick = <T>(...options: T[]): T => options[Math.floor(random() * options.length)] as T;
  const either = <T>(...makers: (() => T)[]): T => pick(...makers)();
  const flag = () => random() < 0.3;
  const some = <T>(min: number, max: number, make: () => T) =>
    Array.from({ length: min + Math.floor(random() * (max - min + 1)) }, make);
  const node = (kind: Value["kind"], ...operands: Value[]) => ({ kind, operands }) as Value;
  const set = (kind: People["kind"], ...operands: People[]) => ({ kind, operands }) as People;

  const text = () => ({ value: { case: "text" as const, value: pick(...TEXTS) } });
  const number = () => ({ value: { case: "number" as const, value: pick(...NUMBERS) } });
  const date = () => ({
    value: { case: "dateDays" as const, value: pick(-719_162, 0, 19_782, 20_000) },
  });
  const literal = () =>
    either<object>(
      text,
      number,
      number,
      date,
      () => ({ value: { case: "boolean", value: flag() } }),
      () => ({
        value: { case: pick("timestampUs", "localTimestampUs"), value: 1_700_000_000_000_001n },
      }),
    );
  const constant = (value: object = literal()) => node({ case: "literal", value });
  const call = (value: Builtin, ...operands: Value[]) =>
    node({ case: "function", value }, ...operands);
  const compare = (left: Value, right: Value, value: CompareOperator = pick(1, 2, 3, 4, 5, 6)) =>
    node({ case: "compare", value }, left, right);
  const logic = (value: LogicOperator, operands: Value[]) =>
    node({ case: "logic", value }, ...operands);
  const tag = () => node({ case: "tag", value: pick("city", "ltv", "生日", "case") });
  const column = (name = pick("amount", "event", "ts", "from")) =>
    node({ case: "column", value: { name } });
  const clock = () => call(pick(Builtin.NOW, Builtin.TODAY));
  const shift = (time: Value, value: object) => node({ case: "shift", value }, time);
  const interval = () =>
    pick<object>(
      { days: -30 },
      { days: 7 },
      { months: -12 },
      { months: 1 },
      { microseconds: -7_200_000_000n },
      { months: -1, days: -3 },
    );
  const ago = (days: number) => shift(call(Builtin.NOW), { days: -days });

  function computed(field: () => Value): Value {
    return either(
      () => node({ case: "datePart", value: pick<DatePart>(1, 2, 3, 4, 5, 6, 7) }, field()),
      () => node({ case: "dateTrunc", value: pick(DateUnit.DAY, DateUnit.MONTH) }, field()),
      () => call(pick(Builtin.DAYS_UNTIL_ANNIVERSARY, Builtin.LOWER), field()),
      () => call(pick(Builtin.DAYS_BETWEEN, Builtin.COALESCE), field(), field()),
      () => node({ case: "arithmetic", value: pick(1, 2, 3, 4) }, field(), constant(number())),
      () => call(Builtin.CASE, compare(field(), constant()), field(), constant()),
    );
  }

  function test(field: () => Value): Value {
    const subject = random() < 0.75 ? field() : computed(field);
    const operand = () =>
      either(constant, constant, constant, clock, () => shift(clock(), interval()), field);
    const kind = pick<() => object>(text, number, date);
    return either(
      () => compare(subject, operand()),
      () => compare(subject, constant(kind())),
      () => node({ case: "between", value: { negated: flag() } }, subject, operand(), operand()),
      () =>
        node(
          {
            case: "inList",
            value: { literals: some<object>(1, 3, flag() ? literal : kind), negated: flag() },
          },
          subject,
        ),
      () => node({ case: "like", value: { pattern: pick(...TEXTS), negated: flag() } }, subject),
      () => node({ case: "isNull", value: { negated: flag() } }, subject),
      () => node({ case: pick("prefix", "contains"), value: pick(...TEXTS) }, subject),
      () =>
        node(
          { case: "hasTexts", value: { texts: some(1, 3, () => pick(...TEXTS)), all: flag() } },
          field(),
        ),
      field,
    );
  }

  const event = () => compare(column("event"), constant(text()), CompareOperator.EQ);
  const since = (days: number) => compare(column("ts"), ago(days), CompareOperator.GT_EQ);
  const until = (days: number) => compare(column("ts"), ago(days), CompareOperator.LT);
  function rowCondition(): Value {
    const filter = () =>
      either(
        () => test(column),
        () => test(column),
        () =>
          logic(
            LogicOperator.OR,
            some(2, 3, () => test(column)),
          ),
        () => logic(LogicOperator.NOT, [test(column)]),
      );
    const parts = [
      event(),
      ...some(0, 1, filter),
      ...pick([], [since(30)], [since(60), until(30)]),
    ];
    if (random() < 0.2) parts.reverse();
    return parts.length > 1 ? logic(LogicOperator.AND, parts) : event();
  }

  const join = { table: "products", on: [{ column: "sku", referenceColumn: "sku" }] };
  const rows = () => ({ table: pick("visits", "order"), join: random() < 0.1 ? join : undefined });
  function subquery(
    aggregate: AggregateFunction = pick(1, 1, 2, 3, 4, 4, 5, 6, 7, 8, 9),
    filter = some(0, 1, rowCondition),
    from: object = rows(),
  ) {
    const argument = aggregate === AggregateFunction.COUNT_ROWS ? [] : [column("amount")];
    return node({ case: "subquery", value: { aggregate, rows: from } }, ...argument, ...filter);
  }
  function growth(): Value {
    const [happened, from] = [event(), rows()];
    const over = (...bounds: Value[]) =>
      subquery(AggregateFunction.SUM, [logic(LogicOperator.AND, [happened, ...bounds])], from);
    const ratio = node(
      { case: "growth", value: { infinite: flag() } },
      over(since(30)),
      over(since(pick(60, 60, 90)), until(30)),
    );
    return compare(ratio, constant(number()));
  }
  function timeline(): Value {
    const [steps, where, exclude] = [
      some(2, 3, () => either(event, rowCondition)),
      some(0, 1, () => either(() => since(90), rowCondition)),
      some(0, 1, event),
    ];
    const common = { table: "visits", hasWhere: where.length > 0 };
    if (flag())
      return node(
        { case: "sequence", value: { ...common, pattern: pick("(?1).*(?2)", "(?1)(?2)") } },
        ...steps,
        ...where,
      );
    const rule = {
      windowS: pick(0n, 90n, 604_800n),
      gapS: pick(undefined, 3_600n),
      modes: pick([], [4], [1, 2]),
    };
    const reached = node(
      { case: "funnelStep", value: { ...common, ...rule, hasExclude: exclude.length > 0 } },
      ...steps,
      ...exclude,
      ...where,
    );
    return compare(
      reached,
      constant({ value: { case: "number", value: pick("1", "2", "3") } }),
      pick(CompareOperator.GT_EQ, CompareOperator.EQ, CompareOperator.LT),
    );
  }

  const amount = () =>
    ({
      kind: pick<object>(
        { case: "people", value: 1000n },
        { case: "percentMillionths", value: pick(1, 2_500_000, 100_000_000) },
      ),
    }) as object;
  function people(depth: number): People {
    const operator = (value: SetOperator, operands: People[]) =>
      set({ case: "operator", value }, ...operands);
    const inner = () => people(depth - 1);
    if (depth > 0 && random() < 0.7) {
      return either(
        () => operator(SetOperator.AND, some(0, 4, inner)),
        () => operator(pick(SetOperator.AND, SetOperator.OR, SetOperator.OR), some(1, 3, inner)),
        () => operator(SetOperator.NOT, [inner()]),
        () =>
          depth > 2
            ? inner()
            : either(
                () =>
                  set(
                    {
                      case: "top",
                      value: { metric: either(tag, tag, subquery), amount: amount() },
                    },
                    ...some(0, 1, inner),
                  ),
                () =>
                  set(
                    {
                      case: "sample",
                      value: { seed: pick(0, 7, 4_294_967_295), amount: amount() },
                    },
                    ...some(0, 1, inner),
                  ),
              ),
      );
    }
    const leaf = (make: () => Value) => () => set({ case: "leaf", value: make() });
    return either(
      leaf(() => test(tag)),
      leaf(() => test(tag)),
      leaf(() => test(tag)),
      leaf(growth),
      leaf(timeline),
      leaf(() => node({ case: "exists", value: rows() }, ...some(0, 1, rowCondition))),
      leaf(() => compare(subquery(), constant(number()))),
      () =>
        either(
          () => set({ case: pick("segment", "list"), value: pick("vip", "沉睡") }),
          () => set({ case: "bucket", value: { number: 1, of: 10, seed: 7 } }),
          () => operator(pick(SetOperator.ALL, SetOperator.NOTHING), []),
          leaf(() =>
            logic(
              pick(LogicOperator.AND, LogicOperator.OR),
              some(2, 2, () => test(tag)),
            ),
          ),
        ),
    );
  }
  return people;
}

/** Trees for fast-check, which prints the seed of a failure. */
export const randomTrees: fc.Arbitrary<Expression> = fc
  .iterator(fc.noBias(fc.nat({ max: 999_999 })), { minLength: Infinity })
  .map((numbers) =>
    create(ExpressionSchema, generator(() => Number(numbers.next().value) / 1e6)(3)),
  );
