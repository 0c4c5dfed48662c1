// The forms of the steps that wait for an event, a click, a time or a date.
import { Checkbox, Group, SegmentedControl, Select, Text, TextInput } from "@mantine/core";
import { columnName, useVocabulary } from "@/conditions/vocabulary";
import { hasDate, type WaitFor, type WaitUntil } from "@/features/campaigns/spec";
import { useStepNames } from "@/features/campaigns/stepNames";
import { Problem } from "@/features/deliveries/Badges";
import { SpanInput } from "@/features/delivery-form/SpanInput";
import { TagInput } from "@/features/delivery-form/TagInput";
import { useZoneLabel } from "@/ui/zoneLabel";
import { messagesBefore } from "../edits";
import { hasLink } from "../gaps";
import { useT } from "../texts";
import type { FormProps } from "./props";
import { ColumnInput, RowsInput } from "./RowsInput";

type WaitProps = FormProps<WaitFor> & { id: string };

function EventFields({ value, onChange, journey, checked }: WaitProps) {
  const [t, v] = [useT(), useVocabulary()];
  const { table = "", where, key } = value;
  const start = journey.start.event;
  const sameKey = (other: string) =>
    v.tables.get(other)?.columns.find(({ name }) => name === start?.key)?.name;
  return (
    <>
      <RowsInput
        label={t("event")}
        error={checked && !table && t("required")}
        value={{ table, where }}
        onChange={(rows) =>
          onChange({ ...value, ...rows, key: rows.table === table ? key : sameKey(rows.table) })
        }
      />
      {table && (key || start?.key) && (
        <ColumnInput
          label={t("waitFor.key")}
          description={
            start?.key
              ? t("waitFor.keyNote", { key: columnName(v, start.table, start.key) })
              : t("gap.key")
          }
          placeholder={t("waitFor.anyKey")}
          table={table}
          value={key}
          onChange={(column) => onChange({ ...value, key: column })}
        />
      )}
    </>
  );
}

function ClickFields({ value, onChange, journey, checked, id }: WaitProps) {
  const [t, names] = [useT(), useStepNames(journey)];
  const messages = messagesBefore(journey.steps, id);
  const chosen = messages.find((each) => each.id === value.click);
  return (
    <>
      <Select
        label={t("waitFor.message")}
        withAsterisk
        allowDeselect={false}
        nothingFoundMessage={t("waitFor.noMessage")}
        error={checked && !chosen && t("required")}
        data={messages.map((each) => ({ value: each.id, label: names.full(each.id) }))}
        value={chosen?.id ?? null}
        onChange={(click) => onChange({ ...value, click: click ?? "" })}
      />
      <Problem text={chosen && !hasLink(chosen) && t("gap.link")} />
    </>
  );
}

export function WaitForForm(props: WaitProps) {
  const [t, { value, onChange }] = [useT(), props];
  const isClick = value.click !== undefined;
  return (
    <>
      {isClick ? <ClickFields {...props} /> : <EventFields {...props} />}
      <SpanInput
        label={t("waitFor.timeout")}
        value={value.timeout}
        onChange={(timeout) => onChange({ ...value, timeout })}
      />
      {!isClick && (
        <Checkbox
          label={t("waitFor.catchUp")}
          checked={value.catch_up !== undefined}
          onChange={(event) =>
            onChange({ ...value, catch_up: event.currentTarget.checked ? "2d" : undefined })
          }
        />
      )}
      {value.catch_up !== undefined && (
        <SpanInput
          label={t("waitFor.catchUpLimit")}
          value={value.catch_up}
          onChange={(limit) => onChange({ ...value, catch_up: limit })}
        />
      )}
      <Text size="xs" c="dimmed">
        {t(isClick ? "waitFor.clickNote" : "waitFor.note")}
      </Text>
    </>
  );
}

function DateFields({ value, onChange, journey, checked }: FormProps<WaitUntil>) {
  const t = useT();
  const span = value.before ?? value.after;
  const side = span === undefined ? "on" : value.before === undefined ? "after" : "before";
  const shift = (to: string | null, by = "3d") =>
    onChange({
      ...value,
      before: to === "before" ? by : undefined,
      after: to === "after" ? by : undefined,
    });
  return (
    <>
      {value.event !== undefined ? (
        <ColumnInput
          label={t("until.column")}
          description={t("until.columnNote")}
          placeholder={t("required")}
          table={journey.start.event?.table ?? ""}
          types={/^(date|timestamp)/}
          value={value.event || undefined}
          onChange={(event = "") => onChange({ ...value, event })}
        />
      ) : (
        <TagInput
          label={t("until.tag")}
          withAsterisk
          kinds={["date", "timestamp"]}
          error={checked && !value.tag && t("required")}
          value={value.tag}
          onChange={(tag = "") => onChange({ ...value, tag })}
        />
      )}
      <Group gap="xs" align="flex-end">
        <Select
          w={152}
          label={t("until.side")}
          allowDeselect={false}
          data={(["before", "on", "after"] as const).map((each) => ({
            value: each,
            label: t(`until.${each}`),
          }))}
          value={side}
          onChange={(to) => shift(to, span)}
        />
        {span !== undefined && (
          <SpanInput label={t("until.by")} value={span} onChange={(by) => shift(side, by)} />
        )}
      </Group>
      <Checkbox
        label={t("until.yearly")}
        checked={value.yearly ?? false}
        onChange={({ target }) => onChange({ ...value, yearly: target.checked || undefined })}
      />
    </>
  );
}

export function WaitUntilForm(props: FormProps<WaitUntil>) {
  const [t, zone, { value, onChange, checked }] = [useT(), useZoneLabel(), props];
  const isDate = hasDate(value);
  const isEvent = value.event !== undefined;
  const ofEvent = isEvent || props.journey.start.event ? (["event"] as const) : [];
  return (
    <>
      <SegmentedControl
        aria-label={t("until")}
        data={(["time", "date", ...ofEvent] as const).map((each) => ({
          value: each,
          label: t(`until.${each}`),
        }))}
        value={isEvent ? "event" : isDate ? "date" : "time"}
        onChange={(kind) =>
          onChange({
            time: value.time,
            tag: kind === "date" ? "" : undefined,
            event: kind === "event" ? "" : undefined,
          })
        }
      />
      {isDate && <DateFields {...props} />}
      <TextInput
        type="time"
        label={t("start.time", { zone })}
        description={isDate && t("until.timeNote")}
        styles={{ wrapper: { width: 152 } }}
        error={checked && !isDate && !value.time && t("required")}
        value={value.time ?? ""}
        onChange={({ target }) => onChange({ ...value, time: target.value || undefined })}
      />
    </>
  );
}
