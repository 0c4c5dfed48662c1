// What to know before talking to a customer: spend, orders, last visit, stage and consent.
import { Group, Stack } from "@mantine/core";
import type { ReactNode } from "react";
import { useRead } from "@/api";
import { purchaseOf, useBusinessEvents } from "@/api/businessEvents";
import { useTags } from "@/api/catalog";
import {
  type PersonEventSummary,
  ProfileService,
} from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { Definition, Unconfirmed } from "@/features/business-events/Definition";
import { money } from "@/features/business-events/metrics";
import { stageTag, useTagValues } from "@/features/tags/values";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { ConsentSummary } from "./ConsentSummary";
import classes from "./person.module.css";
import { Favourites, SpendByMonth } from "./Spending";
import { useT } from "./texts";

interface FigureProps {
  id: string;
  label: string;
  value: string;
  note?: string | false;
  /** Shown beside the label. */
  children?: ReactNode;
}

function Figure({ id, label, value, note, children }: FigureProps) {
  return (
    <div>
      <Group component="dt" gap={2}>
        {label}
        {children}
      </Group>
      <dd>
        <span className={classes.figure} data-figure={id}>
          {value}
        </span>
        {note && <span className={classes.age}>{note}</span>}
      </dd>
    </div>
  );
}

function PurchaseFigures({ purchase }: { purchase: PersonEventSummary }) {
  const [t, f] = [useT(), useFormat()];
  const { businessEvent: event, amount, refund, netAmount, firstUnixUs } = purchase;
  return (
    <>
      {netAmount && (
        <Figure
          id="spend"
          label={t("summary.spend")}
          value={money(f, netAmount)}
          note={
            Number(refund) > 0 &&
            t("summary.refunded", { paid: money(f, amount), refund: money(f, refund) })
          }
        >
          <Definition metric={`${event}.net_sales`} />
          <Unconfirmed event={event} />
        </Figure>
      )}
      <Figure
        id="orders"
        label={t("summary.orders")}
        value={f.number(purchase.occurrences)}
        note={firstUnixUs !== undefined && t("summary.since", { date: f.date(firstUnixUs) })}
      >
        <Definition metric={`${event}.orders`} />
        {!netAmount && <Unconfirmed event={event} />}
      </Figure>
    </>
  );
}

function Stage({ person }: { person: string }) {
  const [f, values] = [useFormat(), useTagValues()];
  const tag = stageTag(useTags().data?.tags ?? []);
  const found = useRead(
    ProfileService.method.lookup,
    tag && { people: [person], tags: [tag.name] },
  );
  if (!tag) return null;
  const value = values.text(tag.name, found.data?.people[0]?.tags[tag.name]);
  return <Figure id="stage" label={f.name(tag)} value={value} />;
}

export function Summary({ oneid }: { oneid: bigint }) {
  const [t, f] = [useT(), useFormat()];
  const person = `oneid:${oneid}`;
  const query = useRead(ProfileService.method.summarizePerson, { person });
  const definitions = useBusinessEvents().data?.events;
  const definitionOf = ({ businessEvent }: PersonEventSummary) =>
    definitions?.find(({ name }) => name === businessEvent);
  return (
    <Loaded query={query} height={112}>
      {({ events, asOfUnixUs }) => {
        const purchase = events.find((one) => one.businessEvent === purchaseOf(definitions)?.name);
        // A booking can lie in the future.
        const [last] = events
          .filter(({ lastUnixUs }) => lastUnixUs !== undefined && lastUnixUs <= asOfUnixUs)
          .toSorted((a, b) => Number(b.lastUnixUs) - Number(a.lastUnixUs));
        const count = purchase?.excludedLines;
        const warnings = count ? [t("summary.excluded", { count })] : [];
        if (purchase?.mixesCurrencies) warnings.push(t("summary.currencies"));
        return (
          <Stack>
            <Warnings of={{ warnings }} />
            <Section>
              <dl className={classes.tags} data-summary>
                {purchase && <PurchaseFigures purchase={purchase} />}
                {last && (
                  <Figure
                    id="last"
                    label={t("summary.last")}
                    value={f.daysAgo(last.lastUnixUs ?? asOfUnixUs, asOfUnixUs)}
                    note={`${f.date(last.lastUnixUs)} · ${f.name(definitionOf(last) ?? { name: last.businessEvent })}`}
                  />
                )}
                <Stage person={person} />
                <ConsentSummary oneid={oneid} />
              </dl>
            </Section>
            {purchase && purchase.months.length + purchase.favourites.length > 0 && (
              <div className={classes.spending}>
                <SpendByMonth months={purchase.months} today={f.date(asOfUnixUs)} />
                <Favourites purchase={purchase} definition={definitionOf(purchase)} />
              </div>
            )}
          </Stack>
        );
      }}
    </Loaded>
  );
}
