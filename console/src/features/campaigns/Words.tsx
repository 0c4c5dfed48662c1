// The state of a campaign, and its start in words.
import { Badge } from "@mantine/core";
import type { Campaign } from "@/api/gen/tagma/delivery/v1/campaign_service_pb";
import { columnName, segmentName, useVocabulary } from "@/conditions/vocabulary";
import { GoalRows } from "@/features/deliveries/MessageView";
import { useWords } from "@/features/deliveries/words";
import { readSchedule, weekdayName } from "@/features/tags/schedule";
import { localeOf } from "@/i18n";
import { zoneOffset } from "@/ui/zoneLabel";
import type { Start } from "./spec";
import { useT } from "./texts";

export function StateBadge({ campaign }: { campaign: Campaign }) {
  const [t, words] = [useT(), useWords()];
  const { state, problem, heldEntries } = campaign;
  if (heldEntries && state === "running") return <Badge color="yellow">{t("held")}</Badge>;
  if (problem)
    return (
      <Badge color="red">{state === "running" ? t("blocked") : words.name("state", state)}</Badge>
    );
  return (
    <Badge color={{ running: "indigo", paused: "yellow" }[state] ?? "gray"}>
      {words.name("state", state)}
    </Badge>
  );
}

export function StartWords({ start: { at, schedule, enters, event } }: { start: Start }) {
  const [t, v] = [useT(), useVocabulary()];
  const zone = zoneOffset(v.f.zone);
  if (at) return t("start.at", { time: `${v.f.value("timestamp", at)} (${zone})` });
  if (enters) return t("start.enters", { name: segmentName(v, enters) });
  if (event?.table)
    return t.rich(event.key ? "start.eventWithKey" : "start.event", {
      rows: <GoalRows goal={event} />,
      key: event.key && columnName(v, event.table, event.key),
    });
  if (!schedule)
    return t((at ?? enters ?? event ?? schedule) === undefined ? "start.once" : "notSet");
  const { repeat, time, weekday, day } = readSchedule(schedule);
  return t(`start.${repeat === "manual" ? "cron" : repeat}`, {
    time: `${time} (${zone})`,
    day,
    schedule: `${schedule} (${zone})`,
    weekday: weekdayName(weekday, localeOf(v.language)),
  });
}
