// A person's spend by month and by category, drawn without the chart library to load fast.
import { Text, Tooltip } from "@mantine/core";
import { Fragment } from "react";
import type { BusinessEvent } from "@/api/gen/tagma/catalog/v1/business_event_service_pb";
import type { PersonEventSummary, SpendGroup } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { Bar } from "@/charts/Bar";
import { money } from "@/features/business-events/metrics";
import { useFormat } from "@/i18n/format";
import { Section } from "@/ui/Section";
import { shownMonths } from "./months";
import classes from "./person.module.css";
import { useT } from "./texts";

const BAR_HEIGHT = 88;

export function SpendByMonth({ months, today }: { months: SpendGroup[]; today: string }) {
  const [t, f] = [useT(), useFormat()];
  const last = months.at(-1);
  if (!last) return null;
  const bars = shownMonths(today, last.value).map((month) => {
    const amount = months.find(({ value }) => value === month)?.netAmount ?? "0";
    return { month, amount: Number(amount), label: `${month} · ${money(f, amount)}` };
  });
  const largest = Math.max(...bars.map(({ amount }) => Math.abs(amount))) || 1;
  const range = { from: bars[0]?.month, to: bars.at(-1)?.month };
  return (
    <Section title={t("summary.months")} description={t("summary.range", range)}>
      <div className={classes.months}>
        {bars.map(({ month, amount, label }) => (
          <Tooltip key={month} label={label} events={{ hover: true, focus: false, touch: true }}>
            <div role="img" aria-label={label}>
              {amount !== 0 && <small>{f.compact(Math.round(amount))}</small>}
              <div
                data-sign={Math.sign(amount)}
                style={{ height: (BAR_HEIGHT * Math.abs(amount)) / largest }}
              />
              {Number(month.slice(5))}
            </div>
          </Tooltip>
        ))}
      </div>
    </Section>
  );
}

interface FavouritesProps {
  event: PersonEventSummary;
  definition: BusinessEvent | undefined;
}

export function Favourites({ event, definition }: FavouritesProps) {
  const [t, f] = [useT(), useFormat()];
  const { favourites, favouriteProperty: name } = event;
  if (favourites.length === 0) return null;
  const property = f.name(definition?.columns.find((column) => column.name === name) ?? { name });
  const size = ({ netAmount, lines }: SpendGroup) => Number(netAmount || lines);
  const largest = Math.max(...favourites.map(size));
  const isUsed = definition?.kind === "consumption";
  return (
    <Section
      title={t(isUsed ? "summary.used" : "summary.favourites")}
      description={t(isUsed ? "summary.usedBy" : "summary.by", { property })}
    >
      <div className={classes.favourites}>
        {favourites.map((group) => (
          <Fragment key={group.value}>
            <Text truncate title={group.value}>
              {group.value}
            </Text>
            <Bar share={size(group) / largest} />
            <Text ta="right">
              {group.netAmount
                ? money(f, group.netAmount)
                : t("summary.times", { count: group.lines })}
            </Text>
          </Fragment>
        ))}
      </div>
    </Section>
  );
}
