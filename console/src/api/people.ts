// A set of people as text or as a tree, and the trees that screens build from a click.
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import {
  CompareOperator,
  type Expression,
  ExpressionSchema,
  type ScalarSchema,
  SetOperator,
} from "./gen/tagma/segment/v1/expression_pb";
import { SegmentService } from "./gen/tagma/segment/v1/segment_service_pb";
import { type CallOptions, call } from "./transport";

export type People = { expr: string } | { tree: Expression };

type ScalarInit = MessageInitShape<typeof ScalarSchema>;

/** The `expression` oneof of a request. */
export function expressionOf(people: People) {
  return "expr" in people
    ? ({ case: "expr", value: people.expr } as const)
    : ({ case: "tree", value: people.tree } as const);
}

function combine(value: SetOperator, operands: Expression[]): Expression {
  return create(ExpressionSchema, { kind: { case: "operator", value }, operands });
}

function leaf(value: ScalarInit): Expression {
  return create(ExpressionSchema, { kind: { case: "leaf", value } });
}

export const everybody = combine(SetOperator.ALL, []);
export const allOf = (...operands: Expression[]) => combine(SetOperator.AND, operands);
export const anyOf = (...operands: Expression[]) => combine(SetOperator.OR, operands);
export const not = (operand: Expression) => combine(SetOperator.NOT, [operand]);
export const inSegment = (value: string) =>
  create(ExpressionSchema, { kind: { case: "segment", value } });
export const inList = (value: string) =>
  create(ExpressionSchema, { kind: { case: "list", value } });

export function hasValue(tag: string): Expression {
  const operands: ScalarInit[] = [{ kind: { case: "tag", value: tag } }];
  return leaf({ kind: { case: "isNull", value: { negated: true } }, operands });
}

function literal(kind: string, text: string): ScalarInit {
  if (kind === "bool") {
    return {
      kind: { case: "literal", value: { value: { case: "boolean", value: text === "true" } } },
    };
  }
  const type = /^(int|decimal)/.test(kind) ? "number" : "text";
  return { kind: { case: "literal", value: { value: { case: type, value: text } } } };
}

/** The people whose tag has this value or, for a set, this element. */
export function tagIs(tag: { name: string; kind: string }, value: string): Expression {
  const subject: ScalarInit = { kind: { case: "tag", value: tag.name } };
  if (tag.kind === "set") {
    return leaf({ kind: { case: "hasTexts", value: { texts: [value] } }, operands: [subject] });
  }
  const operands = [subject, literal(tag.kind, value)];
  return leaf({ kind: { case: "compare", value: CompareOperator.EQ }, operands });
}

export async function treeOf(people: People, options?: CallOptions): Promise<Expression> {
  if ("tree" in people) return people.tree;
  const { outcome } = await call(SegmentService.method.parse, people, options);
  if (outcome.case === "tree") return outcome.value;
  throw new Error(outcome.value?.message);
}

export async function textOf(people: People, options?: CallOptions): Promise<string> {
  return "expr" in people
    ? people.expr
    : (await call(SegmentService.method.print, people, options)).expr;
}
