// The JSON document of a campaign, and the check of one that comes from a URL.
import {
  type Check,
  isMessage,
  listOf,
  type Measurement,
  type Message,
  SHARED_KEYS,
  shape,
  text,
} from "@/features/deliveries/spec";

export interface StepMessage extends Message {
  fallback?: Message;
}

export interface TaskSpec {
  assignee: string;
  for_store?: boolean;
  reason: string;
  text?: string;
  due?: string;
  purpose?: Message["purpose"];
}

/** The rows of a table that match a condition. */
export interface Rows {
  table: string;
  where?: string;
}

/** Has either `table` or `click`. */
export interface WaitFor extends Partial<Rows> {
  key?: string;
  click?: string;
  timeout: string;
  catch_up?: string;
  then?: string;
}

export interface WaitUntil {
  time?: string;
  tag?: string;
  /** A column of the starting event. */
  event?: string;
  before?: string;
  after?: string;
  yearly?: boolean;
  missing?: string;
}

export const hasDate = (wait: WaitUntil | undefined) => (wait?.tag ?? wait?.event) !== undefined;

export interface Branch {
  name: string;
  if?: string;
  event?: string;
  then: string;
}

export interface Arm {
  name: string;
  weight?: number;
  then: string;
}

export interface SetTag {
  tag: string;
  /** Of a set tag, the element to add. `null` clears the tag. */
  value?: string | number | boolean | null;
}

export const STEP_KINDS = [
  "send",
  "task",
  "alert",
  "set_tag",
  "wait",
  "wait_for",
  "wait_until",
  "branch",
  "split",
  "condition",
] as const;
export const START_KINDS = ["once", "at", "schedule", "enters", "event"] as const;

export type StepKind = (typeof STEP_KINDS)[number];

/** Exactly one key of `STEP_KINDS` is set. */
export interface Step {
  id?: string;
  title?: string;
  send?: StepMessage;
  task?: TaskSpec;
  alert?: StepMessage;
  set_tag?: SetTag;
  wait?: string;
  wait_for?: WaitFor;
  wait_until?: WaitUntil;
  branch?: Branch[];
  split?: Arm[];
  condition?: string;
  if?: string;
  next?: string;
}

export const DEFAULT_MAX_AGE = "1d";

export interface StartEvent extends Rows {
  key?: string;
  max_age?: string;
  cancel?: string;
}

/** Exactly one key is set. */
export interface Start {
  once?: boolean;
  at?: string;
  schedule?: string;
  enters?: string;
  event?: StartEvent;
}

export interface CampaignSpec extends Measurement {
  campaign: string;
  title?: string;
  audience?: string;
  start: Start;
  layer?: string;
  exit?: string;
  reentry?: string;
  confirm_above?: number;
  steps: Step[];
}

export const stepKind = (step: Step) =>
  STEP_KINDS.find((kind) => step[kind] !== undefined) ?? "wait";
export const startKind = (start: Start) =>
  START_KINDS.find((kind) => start[kind] !== undefined) ?? "once";

/** People enter one by one, and `audience` is only a filter. */
export const isTriggered = (start: Start) => ["enters", "event"].includes(startKind(start));

const message: Check = (value) => isMessage(value) && shape({}, { fallback: isMessage })(value);
const count: Check = (value) => Number.isSafeInteger(value);
const texts = (...keys: string[]) => Object.fromEntries(keys.map((key) => [key, text]));
const step = shape(
  {},
  {
    ...texts("id", "title", "wait", "condition", "if", "next"),
    send: message,
    alert: message,
    task: shape(texts("assignee", "reason"), texts("text", "due")),
    set_tag: shape(texts("tag")),
    wait_for: shape(texts("timeout"), texts("table", "where", "key", "click", "then", "catch_up")),
    wait_until: shape({}, texts("time", "tag", "event", "before", "after", "missing")),
    branch: listOf(shape(texts("name", "then"), texts("if", "event"))),
    split: listOf(shape(texts("name", "then"), { weight: count })),
  },
);
const event = shape(texts("table"), texts("where", "key", "max_age", "cancel"));

export const isCampaign = shape(
  {
    campaign: text,
    start: shape({}, { ...texts("at", "schedule", "enters"), event }),
    steps: listOf(step),
  },
  { ...SHARED_KEYS, exit: text, reentry: text, confirm_above: count },
);
