// Calendar days of a time zone as instants, for the audit log's filter.

const DAY_MS = 86_400_000;

function offsetMs(instantMs: number, timeZone: string): number {
  const clock = new Date(instantMs).toLocaleString("sv-SE", { timeZone });
  return Date.parse(`${clock.replace(" ", "T")}Z`) - instantMs;
}

/** Microseconds since the Unix epoch at which `date` plus `days` begins; undefined for no date. */
export function startOfDay(date: string, timeZone: string, days = 0): bigint | undefined {
  // While its year is being typed, a date field reports years such as 0020.
  if (!/^[2-9]\d{3}-\d\d-\d\d$/.test(date)) return undefined;
  const clock = Date.parse(date) + days * DAY_MS;
  if (Number.isNaN(clock)) return undefined;
  const estimate = clock - offsetMs(clock, timeZone);
  return BigInt(clock - offsetMs(estimate, timeZone)) * 1000n;
}
