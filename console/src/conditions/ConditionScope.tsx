// Holds one set of conditions for the cards, palette and results inside it: edits, counts and dragging.
import { type ReactNode, useEffect, useLayoutEffect, useMemo, useRef, useState } from "react";
import {
  type Actions,
  ActionsContext,
  type Edit,
  type Results,
  ResultsContext,
  TYPING_PAUSE_MS,
} from "./context";
import { prefetchCount, useCounts } from "./counts";
import { DragScope } from "./DragScope";
import { reveal } from "./focus";
import { append, insert } from "./model/edit";
import { cardGap } from "./model/gaps";
import { ownTree, toExpression } from "./model/toTree";
import type { Group } from "./model/types";
import { allNodes } from "./model/walk";
import { waterfall } from "./model/waterfall";

interface Props {
  value: Group;
  onChange: Edit<Group>;
  ranking?: boolean;
  /** Also counts the whole audience, before anything else, and its waterfall. */
  totals?: boolean;
  /** Empty: the cluster's time zone. */
  timezone?: string;
  children: ReactNode;
}

function useGroupResults(counted: Group, totals: boolean, timezone: string | undefined): Results {
  const total = useCounts([{ tree: toExpression(counted) }], { enabled: totals, timezone });
  const steps = useMemo(() => (totals ? waterfall(counted) : []), [counted, totals]);
  const trees = [...allNodes(counted).map(ownTree), ...steps.map((step) => step.tree)];
  const wanted = trees.flatMap((tree) => (tree ? [{ tree }] : []));
  const details = useCounts(wanted, { enabled: !total.isFetching, timezone });
  const empty =
    counted.op === "and"
      ? steps.find(({ tree }) => details.data?.of({ tree })?.count === 0n)
      : undefined;
  return { counted, total, details, emptied: empty?.node.id };
}

export function ConditionScope({
  value,
  onChange,
  ranking = true,
  totals = false,
  timezone,
  children,
}: Props) {
  const latest = useRef({ value, onChange });
  useLayoutEffect(() => {
    latest.current = { value, onChange };
  });
  // While the user types, `paused` holds the conditions from before the first keystroke.
  const [paused, setPaused] = useState<{ group: Group }>();

  useEffect(() => {
    const timer = paused && setTimeout(() => setPaused(undefined), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [paused]);

  const actions = useMemo((): Actions => {
    const apply: Actions["apply"] = (edit, change) => {
      const before = latest.current.value;
      const after = edit(before);
      if (after === before) return;
      latest.current.value = after;
      if (totals && !change?.typing) prefetchCount({ tree: toExpression(after) }, timezone);
      setPaused((held) => (change?.typing ? { group: held?.group ?? before } : undefined));
      latest.current.onChange(after, change);
    };
    const add: Actions["add"] = (node, where) => {
      const root = latest.current.value;
      const added =
        typeof where === "object"
          ? { root: insert(root, where, node), id: node.id }
          : append(root, where ?? root.id, node);
      apply(() => added.root);
      reveal(added.id, node.kind === "group" || cardGap(node) ? "input" : "none");
    };
    return { ranking, apply, add, current: () => latest.current.value };
  }, [ranking, totals, timezone]);

  return (
    <ActionsContext value={actions}>
      <CountScope counted={paused?.group ?? value} totals={totals} timezone={timezone}>
        <DragScope>{children}</DragScope>
      </CountScope>
    </ActionsContext>
  );
}

/** A component of its own, so that a response renders only what shows a count. */
function CountScope(props: {
  counted: Group;
  totals: boolean;
  timezone?: string;
  children: ReactNode;
}) {
  const results = useGroupResults(props.counted, props.totals, props.timezone);
  return <ResultsContext value={results}>{props.children}</ResultsContext>;
}
