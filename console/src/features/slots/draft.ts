// A slot while it is edited, its document, and edits that keep the priorities in list order.
import { nameFrom } from "@/features/audience-builder/document";
import {
  type Check,
  isSpan,
  listOf,
  type Measurement,
  SHARED_KEYS,
  shape,
  text,
} from "@/features/deliveries/spec";
import { isMeasurementComplete } from "@/features/delivery-form/edits";
import { inOneLanguage } from "@/i18n/title";

/** Templates by field name. */
export type OfferContent = Record<string, string>;

export interface OfferDocument {
  name: string;
  title?: string;
  audience?: string;
  from?: string;
  until?: string;
  priority?: number;
  weight?: number;
  cap?: { impressions: number; within?: string };
  content?: OfferContent;
}

export interface SlotDocument extends Measurement {
  slot: string;
  title?: string;
  offers: OfferDocument[];
  default?: OfferContent;
  sensitivity?: string;
}

/** `name` is empty until the offer is saved, unless the user types one. */
export interface Offer extends OfferDocument {
  id: number;
  priority: number;
}

/** Its offers are sorted by priority. */
export interface Draft extends SlotDocument {
  offers: Offer[];
  /** The revision that the edits began with, so that they cannot overwrite a newer change. */
  revision: string;
}

export const OFFERS_MAX = 50;
export const WEIGHT_MAX = 100;
export const HOLDOUT_MAX = 50;

const USUAL_FIELDS = ["title", "text", "url"];
/** Leaves room for a suffix within a name's 128 bytes. */
const STEM_CHARACTERS_MAX = 30;

const number: Check = (value) => typeof value === "number";
const content: Check = (value) => shape({})(value) && Object.values(value as object).every(text);
const cap = shape({ impressions: number }, { within: text });
const offer = shape(
  { id: number, name: text, priority: number },
  { title: text, audience: text, from: text, until: text, weight: number, cap, content },
);
export const isDraft = shape(
  { slot: text, offers: listOf(offer), revision: (value) => /^\d+$/.test(String(value)) },
  { ...SHARED_KEYS, default: content, sensitivity: text },
);

/** Numbers the priorities from 1. Neighbours that had the same priority still do. */
function renumbered(offers: Offer[]): Offer[] {
  let priority = 0;
  return offers.map((each, index) => {
    if (each.priority !== offers[index - 1]?.priority) priority += 1;
    return { ...each, priority };
  });
}

export function draftOf(document: SlotDocument, revision: bigint): Draft {
  const offers = document.offers
    .map((each, id) => ({ ...each, id, priority: each.priority ?? id + 1 }))
    .toSorted((a, b) => a.priority - b.priority);
  return { ...document, offers: renumbered(offers), revision: String(revision) };
}

export function withNewOffer(offers: Offer[]): Offer[] {
  const id = Math.max(-1, ...offers.map((each) => each.id)) + 1;
  return [...offers, { id, name: "", priority: (offers.at(-1)?.priority ?? 0) + 1 }];
}

export const withoutOffer = (offers: Offer[], index: number) =>
  renumbered(offers.toSpliced(index, 1));

/** The moved offer shares a priority if it stays among its peers, or lands between two others. */
export function withMove(offers: Offer[], from: number, to: number): Offer[] {
  const moved = offers[from];
  const target = offers[to];
  if (!moved || !target) return offers;
  const others = offers.toSpliced(from, 1);
  const shares =
    moved.priority === target.priority || others[to - 1]?.priority === others[to]?.priority;
  const priority = shares ? target.priority : 0;
  return renumbered(others.toSpliced(to, 0, { ...moved, priority }));
}

export const sharesWithPrevious = (offers: Offer[], index: number) =>
  offers[index]?.priority === offers[index - 1]?.priority;

/** Joins an offer, and the later ones of its priority, with the previous offer, or splits them. */
export function withSharing(offers: Offer[], index: number, shares: boolean): Offer[] {
  const old = offers[index]?.priority;
  const priority = shares ? (offers[index - 1]?.priority ?? 0) : 0;
  return renumbered(
    offers.map((each, at) => (at >= index && each.priority === old ? { ...each, priority } : each)),
  );
}

/** An app reads the same fields of every offer, so each form has all of them. */
export function fieldsOf(draft: Draft): string[] {
  const contents = [draft.default, ...draft.offers.map((each) => each.content)];
  return [...new Set([...USUAL_FIELDS, ...contents.flatMap((each) => Object.keys(each ?? {}))])];
}

export const slotName = (draft: Draft) => draft.slot || nameFrom(draft.title ?? "");

/** Impressions and caps refer to an offer by name, so only a new offer's name follows its title. */
export function offerNames(offers: Offer[]): string[] {
  const used = new Set(offers.map(({ name }) => name));
  return offers.map(({ name, title }) => {
    if (name) return name;
    const stem = [...nameFrom(title ?? "")].slice(0, STEM_CHARACTERS_MAX).join("") || "offer";
    let free = stem;
    for (let suffix = 2; used.has(free); suffix += 1) free = `${stem}_${suffix}`;
    used.add(free);
    return free;
  });
}

const filled = (fields: OfferContent = {}) =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== ""));

export function documentOf(draft: Draft): SlotDocument {
  const { revision: _, offers, ...keys } = draft;
  const names = offerNames(offers);
  const isPlainOrder = offers.every(({ priority }, index) => priority === index + 1);
  return {
    ...keys,
    // A draft is counted before it has a name.
    slot: slotName(draft) || "slot",
    default: filled(draft.default),
    offers: offers.map(({ id: _id, ...each }, index) => ({
      ...each,
      name: names[index] ?? "",
      priority: isPlainOrder ? undefined : each.priority,
      content: filled(each.content),
    })),
  };
}

/** False while a length of time is being typed. */
export const isComplete = (draft: Draft) =>
  isMeasurementComplete(draft) &&
  draft.offers.every((each) => each.cap?.within === undefined || isSpan(each.cap.within));

export const titleOf = ({ name, title }: { name: string; title?: string }) =>
  inOneLanguage(title) || name;
