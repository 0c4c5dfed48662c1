// The values of tags as the user reads them: with their labels, and in their order.
import { useMemo } from "react";
import { useTags } from "@/api/catalog";
import type { Group } from "@/api/gen/tagma/insight/v1/insight_service_pb";
import type { Tag } from "@/api/gen/tagma/tag/v1/tag_service_pb";
import { type Language, useLanguage } from "@/i18n";
import { type Formats, useFormat } from "@/i18n/format";
import { groupLabel } from "../people-panel/groups";
import { isNamedLikeCode, isWhole } from "./codes";

/** Names, member numbers and other values that do not describe a group. */
export const isUnique = (tag: Tag) => tag.kind === "text" || tag.text !== "";

/** A number that is written without separators, and has no meaningful sum. */
export const isCode = (tag: Tag) => isWhole(tag.kind) && (isUnique(tag) || isNamedLikeCode(tag));

/** The tag that best says where a customer stands: the layer, a lifecycle, or an RFM model. */
export function stageTag(tags: readonly Tag[]): Tag | undefined {
  const layers = tags.filter((tag) => tag.kind === "category" && tag.newest && !isUnique(tag));
  return (
    layers.find(({ concept }) => concept === "layer") ??
    layers.find(({ name }) => /lifecycle|生命周期/.test(name)) ??
    layers.find(({ method }) => method === "rfm")
  );
}

/** A label in another language is not used: the value itself may be in the user's language. */
function labelIn(language: Language, display: Record<string, string> = {}) {
  const regional = Object.entries(display).find(([code]) => code.startsWith(`${language}-`));
  return display[language] || regional?.[1];
}

/** An unknown tag or value is shown as it is. */
export function tagValues(f: Formats, language: Language, find: (name: string) => Tag | undefined) {
  function label(name: string, value: string): string {
    const listed = find(name)?.values.find((each) => each.value === value);
    return labelIn(language, listed?.display) ?? value;
  }
  function text(name: string, value: string | null | undefined): string {
    const tag = find(name);
    if (!tag || value === undefined || value === null) return f.value("", value);
    return isCode(tag) ? value : f.value(tag.kind, label(name, value));
  }
  return {
    label,
    /** Any value, given as the API's text. */
    text,
    /** A value or bin of an insight. */
    group: (name: string, group: Group | undefined) =>
      groupLabel({ ...f, value: (_, value) => text(name, value) }, find(name)?.kind ?? "", group),
    /** Listed values come first, in their order. The others keep theirs. */
    sorted<T>(name: string, items: readonly T[], value: (item: T) => string | undefined): T[] {
      const ranks = new Map(find(name)?.values.map((each, rank) => [each.value, rank]));
      const rank = (item: T) => ranks.get(value(item) ?? "") ?? ranks.size;
      return items.toSorted((a, b) => rank(a) - rank(b));
    },
    isOrdered: (name: string) => Boolean(find(name)?.values.length),
    isUnique(name: string) {
      const tag = find(name);
      return tag !== undefined && isUnique(tag);
    },
  };
}

export type TagValues = ReturnType<typeof tagValues>;

const indexes = new WeakMap<Tag[], Map<string, Tag>>();

export function useTagValues(): TagValues {
  const [f, language, tags] = [useFormat(), useLanguage(), useTags().data?.tags];
  return useMemo(() => {
    const index = (tags && indexes.get(tags)) ?? new Map(tags?.map((tag) => [tag.name, tag]));
    if (tags) indexes.set(tags, index);
    return tagValues(f, language, (name) => index.get(name));
  }, [f, language, tags]);
}

/** The values with a label that contains `search`. The server searches only stored values. */
export function labeledValues(tags: Iterable<Tag>, search: string) {
  const lower = search.toLowerCase();
  if (!lower) return [];
  return [...tags].flatMap((tag) =>
    tag.values
      .filter(({ display }) => Object.values(display).some((l) => l.toLowerCase().includes(lower)))
      .map(({ value }) => ({ tag: tag.name, value })),
  );
}
