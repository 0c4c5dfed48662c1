// An expression as a read-only sentence.
import { Fragment, useMemo } from "react";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import { useCommon } from "@/i18n";
import { useParsed, usePrinted } from "./language";
import { emptyGroup, fromExpression } from "./model/fromTree";
import { clauses } from "./sentences";
import { useVocabulary } from "./vocabulary";

/** `text` is shown as it is until it is parsed, and if it is invalid. */
export function ExpressionWords({ tree, text = "" }: { tree?: Expression; text?: string }) {
  const [v, common] = [useVocabulary(), useCommon()];
  const parsed = useParsed(tree ? "" : text).data;
  const source =
    tree ??
    (parsed?.text === text && parsed.outcome.case === "tree" ? parsed.outcome.value : undefined);
  const group = useMemo(() => (source ? fromExpression(source) : emptyGroup()), [source]);
  const printed = usePrinted(group);
  const parts = clauses(v, group, printed).map((clause, index) => (
    <Fragment key={group.items[index]?.id}>
      {index > 0 && <b style={{ margin: "0 2px", fontWeight: 600 }}> {v.t(group.op)} </b>}
      {clause}
    </Fragment>
  ));
  return (
    <span style={{ overflowWrap: "anywhere" }}>
      {!source ? text : parts.length ? parts : common("everybody")}
    </span>
  );
}
