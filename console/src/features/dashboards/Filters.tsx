// The audience and the period that filter all tiles. They are in the URL, so a link has them.
import { Button, Group, Select, Text, TextInput } from "@mantine/core";
import { CalendarDays, UsersRound } from "lucide-react";
import { useReadPoint } from "@/api";
import { useLists, useSegments } from "@/api/catalog";
import { setFragment, useFragmentValue } from "@/app/navigation";
import { useChoices } from "@/features/audience-detail/AudienceSelect";
import { filterOptions } from "@/features/people-panel/options";
import { useCommon } from "@/i18n";
import { useFormat } from "@/i18n/format";
import { type Period, readPeriod } from "./period";
import { useT } from "./texts";

const DAYS = ["7", "30", "90", "365"];
const [NONE, DATES] = ["none", "dates"];

export interface Filters {
  audience?: { expr: string; title: string };
  period?: Period;
  /** In the cluster's time zone. */
  today: string;
}

/** The expression for the people who are in both; undefined for all people. */
export function within(own: string | undefined, { audience }: Filters): string | undefined {
  // The line break ends a trailing comment.
  return own && audience ? `(${own}\n) AND ${audience.expr}` : (own ?? audience?.expr);
}

/** A filter that cannot be applied is a `problem`: ignoring it would show wrong numbers. */
export function useFilters(): Filters & { problem?: "loading" | "audience" | "period" } {
  const [key, asked] = [useFragmentValue("audience"), useFragmentValue("period")];
  const today = useFormat().date(useReadPoint()?.asOfUnixUs ?? Date.now() * 1000);
  const isLoading = [useSegments(), useLists()].some(({ isPending }) => isPending);
  const choice = useChoices().find((each) => each.key === key);
  // Only a known name reaches the expression, and names contain no quotes.
  const expr = choice?.key.replace(/^(\w+):(.*)$/, "$1('$2')");
  const audience = choice && expr ? { expr, title: choice.title } : undefined;
  const period = asked ? readPeriod(asked, today) : undefined;
  if (key && !audience) return { today, period, problem: isLoading ? "loading" : "audience" };
  return { today, audience, period, problem: asked && !period ? "period" : undefined };
}

export const clearFilters = () => setFragment({ audience: undefined, period: undefined });

export function FilterBar({ filters: { audience, period, today } }: { filters: Filters }) {
  const [t, common, choices] = [useT(), useCommon(), useChoices()];
  const [key, asked = ""] = [useFragmentValue("audience"), useFragmentValue("period")];
  const dates = asked.includes("..") ? asked.split("..") : undefined;
  const days = period && /^\d+$/.test(asked) ? [...new Set([...DAYS, asked])] : DAYS;

  function choosePeriod(value: string | null) {
    const { from, to } = period ?? readPeriod("30", today) ?? {};
    const chosen = value === DATES ? `${from}..${to}` : (value ?? NONE);
    setFragment({ period: chosen === NONE ? undefined : chosen });
  }
  return (
    <Group gap="xs" role="group" aria-label={t("filters")}>
      <Select
        aria-label={t("filter.audience")}
        leftSection={<UsersRound size={16} />}
        w={220}
        placeholder={t("filter.audience")}
        searchable
        filter={filterOptions}
        nothingFoundMessage={t("noMatch")}
        allowDeselect={false}
        onFocus={(event) => event.currentTarget.select()}
        value={key ? (audience ? key : null) : NONE}
        onChange={(value) => setFragment({ audience: value && value !== NONE ? value : undefined })}
        data={[
          { value: NONE, label: common("everybody") },
          ...choices.map((choice) => ({ value: choice.key, label: choice.title })),
        ]}
      />
      <Select
        aria-label={t("filter.period")}
        leftSection={<CalendarDays size={16} />}
        w={220}
        maxDropdownHeight={320}
        allowDeselect={false}
        value={dates ? DATES : asked || NONE}
        onChange={choosePeriod}
        data={[
          { value: NONE, label: t("period.own") },
          ...days.map((value) => ({ value, label: t("period.days", { days: value }) })),
          { value: "this_month", label: t("period.thisMonth") },
          { value: "last_month", label: t("period.lastMonth") },
          { value: DATES, label: t("period.dates") },
        ]}
      />
      {dates
        ? (["from", "to"] as const).map((end, index) => (
            <TextInput
              key={end}
              type="date"
              aria-label={t(`period.${end}`)}
              value={dates[index] ?? ""}
              error={!period}
              onChange={({ currentTarget }) =>
                setFragment({ period: dates.with(index, currentTarget.value).join("..") })
              }
            />
          ))
        : period && <Text c="dimmed">{t("period.range", { ...period })}</Text>}
      {(key || asked) && (
        <Button variant="subtle" px="xs" onClick={clearFilters}>
          {t("filters.clear")}
        </Button>
      )}
    </Group>
  );
}
