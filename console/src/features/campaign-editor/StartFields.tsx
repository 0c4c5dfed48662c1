// When people enter a campaign.
import { Group, Input, SegmentedControl, Select, Stack, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { useSegments } from "@/api/catalog";
import { START_KINDS, type Start, startKind } from "@/features/campaigns/spec";
import { ScheduleFields } from "@/features/tag-builder/SettingsSection";
import { cronOf, REPEATS, readSchedule } from "@/features/tags/schedule";
import { useFormat } from "@/i18n/format";
import { useZoneLabel } from "@/ui/zoneLabel";
import { useT } from "./texts";

const NEW_STARTS = {
  once: { once: true },
  at: { at: "" },
  schedule: { schedule: "0 10 * * 1" },
  enters: { enters: "" },
};

function ScheduleInput({ cron, onChange }: { cron: string; onChange(cron: string): void }) {
  // A schedule that is being typed has no cron expression yet.
  const [schedule, setSchedule] = useState(() => readSchedule(cron || " "));
  return (
    <ScheduleFields
      schedule={schedule}
      label={useT()("start.repeat")}
      repeats={REPEATS.filter((repeat) => repeat !== "manual")}
      zone={useZoneLabel()}
      onChange={(next) => {
        setSchedule(next);
        onChange(cronOf(next) ?? "");
      }}
    />
  );
}

interface Props {
  value: Start;
  onChange(start: Start): void;
  checked: boolean;
}

export function StartFields({ value, onChange, checked }: Props) {
  const [t, f] = [useT(), useFormat()];
  const [segments, zone] = [useSegments().data?.segments, useZoneLabel()];
  const kind = startKind(value);
  const error = checked && !value[kind] && t("required");
  return (
    <Stack gap="sm">
      <Input.Wrapper label={t("start")} labelElement="div">
        <Group>
          <SegmentedControl
            aria-label={t("start")}
            data={START_KINDS.map((each) => ({ value: each, label: t(`start.${each}`) }))}
            value={kind}
            onChange={(chosen) => onChange(NEW_STARTS[chosen])}
          />
        </Group>
      </Input.Wrapper>
      {kind === "at" && (
        <TextInput
          styles={{ wrapper: { width: 240 } }}
          type="datetime-local"
          label={t("start.time", { zone })}
          error={error}
          value={f.value("timestamp", value.at).replace(" ", "T").slice(0, 16)}
          onChange={({ target }) =>
            onChange({ at: target.value && `${target.value.replace("T", " ")}:00` })
          }
        />
      )}
      {kind === "schedule" && (
        <ScheduleInput
          cron={value.schedule ?? ""}
          onChange={(schedule) => onChange({ schedule })}
        />
      )}
      {kind === "enters" && (
        <Select
          label={t("start.segment")}
          description={t("start.segmentNote")}
          styles={{ wrapper: { maxWidth: 320 } }}
          error={error}
          searchable
          data={segments?.map((segment) => ({ value: segment.name, label: f.name(segment) }))}
          value={value.enters || null}
          onChange={(enters) => onChange({ enters: enters ?? "" })}
        />
      )}
      {kind === "enters" && segments?.length === 0 && (
        <Text c="dimmed">{t("start.noSegment")}</Text>
      )}
    </Stack>
  );
}
