// What to know before talking to a customer: the key figures, consent and spend.
import { Stack } from "@mantine/core";
import { useRead } from "@/api";
import { purchaseOf, useBusinessEvents } from "@/api/businessEvents";
import {
  type PersonEventSummary,
  ProfileService,
} from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { Definition, Unconfirmed } from "@/features/business-events/Definition";
import { money } from "@/features/business-events/metrics";
import { useFormat } from "@/i18n/format";
import { Loaded } from "@/ui/Loaded";
import { Section } from "@/ui/Section";
import { Warnings } from "@/ui/Warnings";
import { ConsentSummary } from "./ConsentSummary";
import { Figure } from "./Figure";
import { KeyFigures } from "./KeyFigures";
import classes from "./person.module.css";
import { Favourites, SpendByMonth } from "./Spending";
import { useT } from "./texts";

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

export function Summary({ oneid }: { oneid: bigint }) {
  const [t, f] = [useT(), useFormat()];
  const person = `oneid:${oneid}`;
  const query = useRead(ProfileService.method.summarizePerson, { person });
  const definitions = useBusinessEvents().data?.events;
  const definitionOf = ({ businessEvent }: PersonEventSummary) =>
    definitions?.find(({ name }) => name === businessEvent);
  return (
    <Loaded query={query} height={112}>
      {(summary) => {
        const { events, visitEvent, asOfUnixUs } = summary;
        const purchase = events.find((one) => one.businessEvent === purchaseOf(definitions)?.name);
        const paidAt = purchase?.businessEvent === visitEvent ? undefined : purchase?.lastUnixUs;
        // With prepaid sessions, what a customer uses says more than what they paid for.
        const used = events.find(
          (one) => definitionOf(one)?.kind === "consumption" && one.favourites.length > 0,
        );
        const favoured = used ?? purchase;
        const count = purchase?.excludedLines;
        const warnings = count ? [t("summary.excluded", { count })] : [];
        if (purchase?.mixesCurrencies) warnings.push(t("summary.currencies"));
        return (
          <Stack>
            <Warnings of={{ warnings }} />
            <Section>
              <dl className={classes.tags} data-summary>
                <KeyFigures summary={summary} />
                <ConsentSummary oneid={oneid} />
              </dl>
              {purchase && (
                <dl className={classes.tags} data-summary>
                  <PurchaseFigures purchase={purchase} />
                  {paidAt !== undefined && (
                    <Figure id="paid" label={t("summary.paid")} value={f.date(paidAt)} />
                  )}
                </dl>
              )}
            </Section>
            {favoured && favoured.months.length + favoured.favourites.length > 0 && (
              <div className={classes.spending}>
                <SpendByMonth months={purchase?.months ?? []} today={f.date(asOfUnixUs)} />
                <Favourites event={favoured} definition={definitionOf(favoured)} />
              </div>
            )}
          </Stack>
        );
      }}
    </Loaded>
  );
}
