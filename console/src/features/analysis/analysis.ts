// What a funnel and a retention analysis have in common: a form, and its saved view.

import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { textOf, treeOf } from "@/api/people";
import { emptyGroup, fromExpression } from "@/conditions/model/fromTree";
import { hasConditions } from "@/conditions/model/gaps";
import { toExpression } from "@/conditions/model/toTree";
import type { Group } from "@/conditions/model/types";
import type { EventKeys } from "@/features/event-chart/query";
import type { WeekStart } from "./weekStart";

/** The keys of a `view` document. */
export interface ViewKeys {
  view: string;
  display?: Record<string, string>;
  description?: string;
  audience?: string;
  breakdown?: string[];
  events?: EventKeys;
  funnel?: string;
  options?: Record<string, string>;
  paths?: { path: string; branches?: number };
  retention?: {
    first: string;
    again?: string;
    period: string;
    periods: number;
    week_start?: WeekStart;
  };
}

/** The keys that a form decides. Those that it leaves undefined are removed from the view. */
export type FormKeys = Omit<ViewKeys, "view" | "display" | "description">;

export interface Analysis<Form> {
  kind: "events" | "funnel" | "paths" | "retention";
  initial: Form;
  /** Checks JSON from a URL. */
  isForm(value: unknown): boolean;
  /** Whether everything that the user started to fill in is part of the result. */
  isComplete(form: Form): boolean;
  fromView(keys: ViewKeys): Promise<Form>;
  toView(form: Form): Promise<FormKeys>;
}

/** The people to analyze; undefined for all people. */
export function audienceTree(audience: Group): Expression | undefined {
  return hasConditions(audience) ? toExpression(audience) : undefined;
}

export async function audienceText(audience: Group): Promise<string | undefined> {
  const tree = audienceTree(audience);
  return tree && (await textOf({ tree }));
}

export async function audienceOfText(expr: string | undefined): Promise<Group> {
  return expr ? fromExpression(await treeOf({ expr })) : emptyGroup();
}
