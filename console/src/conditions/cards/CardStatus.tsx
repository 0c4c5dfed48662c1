// A card's own count, and what is missing from it or wrong with it.
import type { ReactNode } from "react";
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import type { SegmentCount } from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { useErrorText, useWarningTexts } from "@/i18n/errors";
import { PeopleCount } from "@/ui/PeopleCount";
import { Warning } from "@/ui/Warnings";
import { useResults } from "../context";
import { cardGap } from "../model/gaps";
import { ownTree } from "../model/toTree";
import type { ConditionNode, Gap } from "../model/types";
import { allNodes, childGroup } from "../model/walk";
import { useT } from "../texts";
import classes from "./Cards.module.css";

interface Status {
  state?: "incomplete" | "invalid" | "emptied";
  gap?: Gap;
  tree?: Expression;
  result?: SegmentCount;
  /** False for a node with cards inside, which show their own warnings. */
  ownWarnings: boolean;
}

export function useCardStatus(node: ConditionNode): Status {
  const { details, emptied } = useResults();
  const resultOf = (each: ConditionNode) => {
    const tree = ownTree(each);
    return tree && details.data?.of({ tree });
  };
  const inner = childGroup(node);
  const inside = inner ? allNodes(inner) : [];
  const result = resultOf(node);
  const known = { tree: ownTree(node), result, ownWarnings: inside.length === 0 };
  const gap =
    node.kind !== "group" ? cardGap(node) : inside.length === 0 ? "emptyGroup" : undefined;
  if (node.disabled) return known;
  if (gap) return { ...known, gap, state: "incomplete" };
  // An error is shown once, on the innermost card that has it.
  if (result?.problem && !inside.some((each) => !each.disabled && resultOf(each)?.problem))
    return { ...known, state: "invalid" };
  return { ...known, state: emptied === node.id ? "emptied" : undefined };
}

export function CardCount({ status: { tree, result }, title }: { status: Status; title: string }) {
  if (!tree || result?.count === undefined) return null;
  return (
    <span className={classes.count}>
      <PeopleCount count={result.count} people={{ tree }} title={title} />
    </span>
  );
}

export function Note({ tone, children }: { tone?: "warning" | "error"; children: ReactNode }) {
  return (
    <div className={classes.note} data-tone={tone} role={tone === "error" ? "alert" : undefined}>
      {children}
    </div>
  );
}

/** Gaps that mean a wrong input, as opposed to a missing one. */
const MISTAKES: Gap[] = ["number", "wholeNumber", "range", "percent", "decline", "seed"];

export function CardNotes({ status: { state, gap, result, ownWarnings } }: { status: Status }) {
  const [t, errorText, warningTexts] = [useT(), useErrorText(), useWarningTexts()];
  if (gap === "emptyGroup") return <Note>{t("gap.emptyGroup")}</Note>;
  if (gap)
    return (
      <Note tone={MISTAKES.includes(gap) ? "error" : undefined}>
        {t("leftOut", { gap: t(`gap.${gap}`) })}
      </Note>
    );
  if (state === "invalid")
    return <Note tone="error">{errorText(result?.problem, result?.problemDetail)}</Note>;
  const warnings = [
    ...(ownWarnings ? warningTexts(result) : []),
    ...(state === "emptied" ? [t("emptied")] : []),
  ];
  return warnings.map((warning, index) => (
    <Note key={warning} tone="warning">
      <Warning text={warning} detail={ownWarnings ? result?.warningDetails[index] : undefined} />
    </Note>
  ));
}
