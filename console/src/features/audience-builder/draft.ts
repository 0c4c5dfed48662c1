// The unsaved audience, as cards and as text, with its undo history.
import type { Expression } from "@/api/gen/tagma/segment/v1/expression_pb";
import type { Change } from "@/conditions/context";
import { emptyGroup, fromExpression } from "@/conditions/model/fromTree";
import { readGroup } from "@/conditions/model/read";
import { nodeTree } from "@/conditions/model/toTree";
import type { ConditionNode, Group } from "@/conditions/model/types";
import { childGroup } from "@/conditions/model/walk";

export interface Draft {
  mode: "cards" | "text";
  cards: Group;
  /** Saved exactly as it is. Editing a card removes it. */
  text?: string;
  /** True if `text` was edited after `cards` were made. */
  textEdited?: boolean;
  /** The revision of the saved audience that this draft started from. */
  revision?: string;
}

export const emptyDraft = (): Draft => ({ mode: "cards", cards: emptyGroup() });

export const withCards = ({ revision }: Draft, cards: Group): Draft => ({
  mode: "cards",
  cards,
  revision,
});

export const withText = (draft: Draft, text: string): Draft => ({
  ...draft,
  text,
  textEdited: true,
});

/** The disabled and incomplete cards, which text cannot hold. */
export function dormantNodes(group: Group): ConditionNode[] {
  return group.items.flatMap((node) => {
    const inner = childGroup(node);
    if (!nodeTree(node)) return [node];
    return inner ? dormantNodes(inner) : [];
  });
}

/** Back to cards after the text was edited. `tree` is the parsed text, or undefined if it is blank. */
export function withParsedText(draft: Draft, tree: Expression | undefined): Draft {
  const parsed = tree ? fromExpression(tree) : emptyGroup();
  const cards = { ...parsed, items: [...parsed.items, ...dormantNodes(draft.cards)] };
  return { ...withCards(draft, cards), text: tree && draft.text };
}

export function readDraft(json: string): Draft | undefined {
  try {
    const { mode, cards, text, textEdited, revision } = JSON.parse(json);
    const group = readGroup(cards);
    const valid = (text === undefined || typeof text === "string") && /^\d+$/.test(revision ?? "0");
    if (!group || !valid) return undefined;
    return {
      mode: mode === "text" ? mode : "cards",
      cards: group,
      text,
      textEdited: textEdited === true || undefined,
      revision,
    };
  } catch {
    return undefined;
  }
}

export interface History<D = Draft> {
  past: D[];
  present: D;
  future: D[];
  /** The input that made the last change, if it was typed. */
  typing?: string;
}

const UNDO_STEPS = 200;

export const startHistory = <D>(present: D): History<D> => ({ past: [], present, future: [] });

export function record<D>(
  history: History<D>,
  next: D,
  { typing, amend }: Change = {},
): History<D> {
  if (amend) return { ...history, present: next };
  const continues = typing !== undefined && typing === history.typing;
  const past = continues ? history.past : [...history.past, history.present].slice(-UNDO_STEPS);
  return { past, present: next, future: [], typing };
}

export function undo<D>(history: History<D>): History<D> {
  const previous = history.past.at(-1);
  return previous
    ? {
        past: history.past.slice(0, -1),
        present: previous,
        future: [history.present, ...history.future],
      }
    : history;
}

export function redo<D>(history: History<D>): History<D> {
  const [next, ...future] = history.future;
  return next ? { past: [...history.past, history.present], present: next, future } : history;
}
