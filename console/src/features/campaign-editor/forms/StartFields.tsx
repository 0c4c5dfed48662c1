// When people enter a campaign.
import { Checkbox, Chip, Group, Input, Select, Stack, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { isBusinessEvent, useRowSources } from "@/api/businessEvents";
import { useSegments } from "@/api/catalog";
import {
  DEFAULT_MAX_AGE,
  START_KINDS,
  type Start,
  type StartEvent,
  startKind,
} from "@/features/campaigns/spec";
import { SpanInput } from "@/features/delivery-form/SpanInput";
import { ScheduleFields } from "@/features/tag-builder/SettingsSection";
import { cronOf, REPEATS, readSchedule } from "@/features/tags/schedule";
import { useFormat } from "@/i18n/format";
import { useZoneLabel } from "@/ui/zoneLabel";
import { useT } from "../texts";
import type { FormProps } from "./props";
import { ColumnInput, RowsInput } from "./RowsInput";

/** The `cancel` that no row matches. */
const NEVER = "FALSE";

const NEW_STARTS = {
  once: { once: true },
  at: { at: "" },
  schedule: { schedule: "0 10 * * 1" },
  enters: { enters: "" },
  event: { event: { table: "" } },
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

type Props<V> = Omit<FormProps<V>, "journey">;

function EventFields({ value, onChange, checked }: Props<StartEvent>) {
  const [t, tables] = [useT(), useRowSources().data?.tables];
  /** The key of a table of appointments or carts is what users want one entry for. */
  function keyOf(table: string) {
    const found = tables?.find(({ name }) => name === table);
    if (found && isBusinessEvent(found))
      return found.columns.find(({ name }) => name === "occurrence")?.name;
    return found?.key.length === 1 ? found.key[0] : undefined;
  }
  const isKeyed = tables?.some((each) => each.name === value.table && each.kind === "keyed");
  const hasStatuses = tables?.some((each) => each.name === value.table && isBusinessEvent(each));
  const isNeverCancelled = value.cancel?.toUpperCase() === NEVER;
  const byStatus = isKeyed ? "start.cancelByEventStatus" : "start.cancelByDeletion";
  return (
    <>
      <RowsInput
        label={t("event")}
        error={checked && !value.table && t("required")}
        value={value}
        onChange={({ table, where }) =>
          onChange({
            ...value,
            table,
            where,
            key: table === value.table ? value.key : keyOf(table),
            cancel: table === value.table ? value.cancel : undefined,
          })
        }
      />
      {value.table && (
        <>
          <ColumnInput
            label={t("start.key")}
            description={t("start.keyNote")}
            placeholder={t("start.perPerson")}
            table={value.table}
            value={value.key}
            onChange={(key) => onChange({ ...value, key })}
          />
          {!isNeverCancelled && (
            <RowsInput
              label={t("start.cancel")}
              anyRow={t(hasStatuses ? "start.cancelByStatus" : byStatus)}
              value={{ table: value.table, where: value.cancel }}
              onChange={({ where }) => onChange({ ...value, cancel: where })}
            />
          )}
          {(isKeyed || isNeverCancelled) && (
            <Checkbox
              label={t("start.neverCancelled")}
              checked={isNeverCancelled}
              onChange={({ target }) =>
                onChange({ ...value, cancel: target.checked ? NEVER : undefined })
              }
            />
          )}
          <div>
            <SpanInput
              label={t("start.maxAge")}
              value={value.max_age ?? DEFAULT_MAX_AGE}
              onChange={(max_age) => onChange({ ...value, max_age })}
            />
            <Input.Description mt={4}>{t("start.maxAgeNote")}</Input.Description>
          </div>
        </>
      )}
    </>
  );
}

export function StartFields({ value, onChange, checked }: Props<Start>) {
  const [t, f] = [useT(), useFormat()];
  const [segments, zone] = [useSegments().data?.segments, useZoneLabel()];
  const kind = startKind(value);
  const error = checked && !value[kind] && t("required");
  return (
    <Stack gap="sm">
      <Input.Wrapper label={t("start")} labelElement="div">
        <Group gap={6} role="radiogroup" aria-label={t("start")}>
          {START_KINDS.map((each) => (
            <Chip
              key={each}
              type="radio"
              name="start"
              checked={each === kind}
              onChange={() => onChange(NEW_STARTS[each])}
            >
              {t(`start.${each}`)}
            </Chip>
          ))}
        </Group>
      </Input.Wrapper>
      {value.event && (
        <EventFields
          value={value.event}
          onChange={(event) => onChange({ event })}
          checked={checked}
        />
      )}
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
