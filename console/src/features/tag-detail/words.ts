// Schedules and tests as sentences.
import type { Formats } from "@/i18n/format";
import { readTest } from "../tag-builder/fromDocument";
import type { TagDocument, TestKeys } from "../tags/document";
import { readSchedule, weekdayName } from "../tags/schedule";
import type { T as TagsT } from "../tags/texts";
import type { T } from "./texts";

export function scheduleWords(
  t: T,
  locale: string,
  { schedule, live, refresh }: Pick<TagDocument, "schedule" | "live"> & { refresh?: string },
): string {
  const read = readSchedule(schedule);
  const timed = t(`schedule.${read.repeat}`, {
    ...read,
    weekday: weekdayName(read.weekday, locale),
  });
  if (!live && refresh !== "on_load") return timed;
  const automatic = t(live ? "schedule.live" : "schedule.onLoad");
  return schedule ? `${automatic} · ${timed}` : automatic;
}

export function testWords(t: T, words: TagsT, f: Formats, keys: TestKeys): string {
  const { type, min, max, values } = readTest(keys);
  const name = words(`test.${type}`);
  if (type === "accepted") return t("test.values", { name, values: f.list(values) });
  const shown = (bound: string) => (type === "coverage" ? `${bound}%` : f.number(bound));
  const sentence = min && max ? "test.between" : min ? "test.min" : "test.max";
  return t(sentence, { name, min: shown(min), max: shown(max) });
}
