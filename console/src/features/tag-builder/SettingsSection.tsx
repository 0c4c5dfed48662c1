// A tag's name, folder, schedule and other settings.
import { Autocomplete, Checkbox, Group, Select, SimpleGrid, Stack, TextInput } from "@mantine/core";
import { useMemo } from "react";
import { useRpc } from "@/api";
import { useTags } from "@/api/catalog";
import { PolicyService } from "@/api/gen/tagma/catalog/v1/policy_service_pb";
import { localeOf, useCommon, useLanguage } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { Section } from "@/ui/Section";
import { readPolicy } from "../policy/document";
import { LEVELS, SENSITIVITIES } from "../tags/document";
import { LAST_COMMON_DAY, REPEATS, type Schedule, weekdayName } from "../tags/schedule";
import { useT as useTagsT } from "../tags/texts";
import classes from "./Builder.module.css";
import type { Settings } from "./form";
import type { GapId } from "./gaps";
import { nameOf } from "./names";
import { useT } from "./texts";

const WEEKDAYS = [1, 2, 3, 4, 5, 6, 0];
const MONTH_DAYS = Array.from({ length: LAST_COMMON_DAY }, (_, index) => String(index + 1));
const ZONES = Intl.supportedValuesOf("timeZone");

export function ScheduleFields({
  schedule,
  label,
  repeats = REPEATS,
  zone,
  onChange,
}: {
  schedule: Schedule;
  label?: string;
  repeats?: readonly Schedule["repeat"][];
  zone: string;
  onChange(schedule: Schedule): void;
}) {
  const [t, locale] = [useT(), localeOf(useLanguage())];
  const { repeat } = schedule;
  const set = (part: Partial<Schedule>) => onChange({ ...schedule, ...part });
  return (
    <Group gap="sm" align="flex-end">
      <Select
        w={160}
        label={label ?? t("schedule")}
        allowDeselect={false}
        data={repeats.map((value) => ({ value, label: t(`repeat.${value}`) }))}
        value={repeat}
        onChange={(chosen) => chosen && set({ repeat: chosen })}
      />
      {repeat === "weekly" && (
        <Select
          w={140}
          label={t("schedule.weekday")}
          allowDeselect={false}
          data={WEEKDAYS.map((day) => ({ value: String(day), label: weekdayName(day, locale) }))}
          value={String(schedule.weekday)}
          onChange={(day) => set({ weekday: Number(day) })}
        />
      )}
      {repeat === "monthly" && (
        <Select
          w={140}
          label={t("schedule.day")}
          allowDeselect={false}
          data={MONTH_DAYS}
          value={String(schedule.day)}
          onChange={(day) => set({ day: Number(day) })}
        />
      )}
      {["daily", "weekly", "monthly"].includes(repeat) && (
        <TextInput
          miw={140}
          type="time"
          label={t("schedule.time", { zone })}
          value={schedule.time}
          onChange={({ target }) => set({ time: target.value })}
        />
      )}
      {repeat === "cron" && (
        <TextInput
          label={t("repeat.cron")}
          placeholder="0 3 * * 1-5"
          value={schedule.cron}
          onChange={({ target }) => set({ cron: target.value })}
        />
      )}
    </Group>
  );
}

interface Props {
  settings: Settings;
  /** The tag exists, so its identifier is fixed. */
  stored: boolean;
  offersLive: boolean;
  /** False for a manual tag, which the server updates by itself. */
  computed: boolean;
  canKeepLast: boolean;
  nameGap: GapId | undefined;
  onChange(settings: Settings): void;
}

export function SettingsSection({
  settings,
  stored,
  offersLive,
  computed,
  canKeepLast,
  nameGap,
  onChange,
}: Props) {
  const [t, words, common, language, f] = [
    useT(),
    useTagsT(),
    useCommon(),
    useLanguage(),
    useFormat(),
  ];
  const tags = useTags().data?.tags;
  const current = tags?.find(({ name }) => name === settings.name);
  const refreshesByDefault = settings.schedule.repeat === "manual" && current?.refresh !== "manual";
  const { categories } = readPolicy(useRpc(PolicyService.method.getPolicy, {}).data?.json);
  const known = useMemo(() => {
    const distinct = (key: "category" | "owner") =>
      [...new Set(tags?.map((tag) => tag[key]).filter(Boolean))].sort();
    return { folders: distinct("category"), owners: distinct("owner") };
  }, [tags]);
  const set = (part: Partial<Settings>) => onChange({ ...settings, ...part });
  const typed = (key: "name" | "description" | "history") => ({
    value: settings[key],
    onChange: ({ target }: { target: HTMLInputElement }) => set({ [key]: target.value }),
  });
  const title = (code: string) => ({
    value: settings.display[code] ?? "",
    onChange: ({ target }: { target: HTMLInputElement }) =>
      set({ display: { ...settings.display, [code]: target.value } }),
  });
  const error = (...ids: GapId[]) => nameGap && ids.includes(nameGap) && t(`gap.${nameGap}`);
  return (
    <Section title={t("settings")}>
      <Stack gap="sm">
        <SimpleGrid cols={{ base: 1, sm: 2 }} spacing="sm">
          <TextInput label={t("name")} {...title(language)} error={error("title")} />
          <Autocomplete
            label={words("folder")}
            limit={50}
            data={categories.length > 0 ? [...new Set(categories)] : known.folders}
            value={settings.category}
            onChange={(category) => set({ category })}
          />
          <TextInput
            label={t("identifier")}
            description={t("identifier.about")}
            inputWrapperOrder={["label", "input", "error", "description"]}
            readOnly={stored}
            variant={stored ? "filled" : "default"}
            placeholder={nameOf(settings, language)}
            {...typed("name")}
            error={error("name", "nameInUse")}
          />
          <TextInput label={common("description")} {...typed("description")} />
        </SimpleGrid>
        {offersLive && (
          <Checkbox
            label={t("live")}
            description={t("live.about")}
            checked={settings.live}
            onChange={({ target }) => set({ live: target.checked, keepLast: false })}
          />
        )}
        {computed && !settings.live && (
          <Checkbox
            label={t("refresh")}
            description={t("refresh.about")}
            checked={settings.refresh ? settings.refresh === "on_load" : refreshesByDefault}
            onChange={({ target }) => set({ refresh: target.checked ? "on_load" : "manual" })}
          />
        )}
        {computed && (
          <ScheduleFields
            schedule={settings.schedule}
            zone={settings.timezone || f.zone}
            onChange={(schedule) => set({ schedule })}
          />
        )}
        <details className={classes.details}>
          <summary>{t("more")}</summary>
          <SimpleGrid cols={{ base: 1, sm: 3 }} spacing="sm" my="sm">
            <TextInput label={t("otherName")} {...title(language === "zh" ? "en" : "zh")} />
            <Autocomplete
              label={words("owner")}
              limit={50}
              data={known.owners}
              value={settings.owner}
              onChange={(owner) => set({ owner })}
            />
            <Select<string>
              label={words("level")}
              data={LEVELS.map((value) => ({ value, label: words(`level.${value}`) }))}
              value={settings.level}
              onChange={(level) => level && set({ level })}
            />
            <Select<string>
              label={words("sensitivity")}
              data={SENSITIVITIES.map((value) => ({ value, label: words(`sensitivity.${value}`) }))}
              value={settings.sensitivity}
              onChange={(sensitivity) => sensitivity && set({ sensitivity })}
            />
            <Select
              label={t("timezone")}
              searchable
              clearable
              limit={50}
              placeholder={f.zone}
              data={[...new Set([...ZONES, settings.timezone || "UTC", "UTC"])]}
              value={settings.timezone || null}
              onChange={(zone) => set({ timezone: zone ?? "" })}
            />
            <TextInput
              label={t("history")}
              inputMode="numeric"
              placeholder="30"
              {...typed("history")}
            />
          </SimpleGrid>
          <Checkbox
            label={t("keepLast")}
            disabled={!canKeepLast}
            checked={canKeepLast && settings.keepLast}
            onChange={({ target }) => set({ keepLast: target.checked, live: false })}
          />
        </details>
      </Stack>
    </Section>
  );
}
