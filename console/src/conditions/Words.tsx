// Read-only sentences for expressions and row selections.
import { useMemo } from "react";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { useCommon } from "@/i18n";
import { useParsed, usePrinted } from "./language";
import { emptyGroup, fromExpression } from "./model/fromTree";
import type { RowSelection } from "./model/types";
import { nodeWords, rowsWords } from "./sentences";
import { useVocabulary } from "./vocabulary";

/** An expression in words. Text is shown as it is until it is parsed, and if it is invalid. */
export function useExpressionWords({
  tree,
  text = "",
}: {
  tree?: Expression;
  text?: string;
}): string {
  const [v, common] = [useVocabulary(), useCommon()];
  const parsed = useParsed(tree ? "" : text).data;
  const source =
    tree ??
    (parsed?.text === text && parsed.outcome.case === "tree" ? parsed.outcome.value : undefined);
  const group = useMemo(() => (source ? fromExpression(source) : emptyGroup()), [source]);
  const printed = usePrinted(group);
  if (!source) return text;
  return group.items.length ? nodeWords(v, group, printed) : common("everybody");
}

export function ExpressionWords(props: { tree?: Expression; text?: string }) {
  return <span style={{ overflowWrap: "anywhere" }}>{useExpressionWords(props)}</span>;
}

export function RowsWords({ rows, withTable }: { rows: RowSelection; withTable?: boolean }) {
  return (
    <span style={{ overflowWrap: "anywhere" }}>{rowsWords(useVocabulary(), rows, withTable)}</span>
  );
}
