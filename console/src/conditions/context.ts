// What the parts of one condition editor share.
import type { UseQueryResult } from "@tanstack/react-query";
import { createContext, useContext } from "react";
import type { Counts } from "./counts";
import type { Target } from "./model/edit";
import type { ConditionNode, Group } from "./model/types";

/** The pause after a keystroke before anything is sent. Clicks are counted immediately. */
export const TYPING_PAUSE_MS = 120;

/** How a change enters the undo history. */
export interface Change {
  /** Names the input that is being typed in. Consecutive changes to it are one undo step. */
  typing?: string;
  /** Completes the previous change, and is not a step of its own. */
  amend?: boolean;
}

export type Edit<V> = (value: V, change?: Change) => void;

export interface Actions {
  /** Whether top and sample cards are offered. */
  ranking: boolean;
  current(): Group;
  apply(edit: (root: Group) => Group, change?: Change): void;
  /** Adds a node at a target, or at the end of a group (default: the outermost). */
  add(node: ConditionNode, where?: Target | string): void;
}

export interface Results {
  /** The conditions that were counted: the current ones, or earlier ones while the user types. */
  counted: Group;
  total: UseQueryResult<Counts>;
  /** Each card and group alone, and the waterfall. */
  details: UseQueryResult<Counts>;
  /** The id of the top-level condition after which no people are left. */
  emptied?: string;
}

export const ActionsContext = createContext<Actions | undefined>(undefined);
export const ResultsContext = createContext<Results | undefined>(undefined);

function required<V>(value: V | undefined): V {
  if (!value) throw new Error("a condition component must be inside ConditionScope");
  return value;
}

export const useActions = () => required(useContext(ActionsContext));
export const useResults = () => required(useContext(ResultsContext));
