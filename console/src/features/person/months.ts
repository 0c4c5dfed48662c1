// The twelve months that a person's chart of spend shows.

const MONTHS = 12;

const numberOf = (month: string) => Number(month.slice(0, 4)) * 12 + Number(month.slice(5, 7)) - 1;

/** `YYYY-MM` up to `today`, or up to the last month with a purchase if that is not among them. */
export function shownMonths(today: string, lastPurchase: string): string[] {
  const age = numberOf(today) - numberOf(lastPurchase);
  const end = numberOf(age < MONTHS ? today : lastPurchase);
  return Array.from({ length: MONTHS }, (_, index) => {
    const month = end - MONTHS + 1 + index;
    return `${Math.floor(month / 12)}-${String((month % 12) + 1).padStart(2, "0")}`;
  });
}
