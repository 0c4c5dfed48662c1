// Cron expressions as the common schedules that a form can show.

export const REPEATS = ["manual", "hourly", "daily", "weekly", "monthly", "cron"] as const;

export interface Schedule {
  repeat: (typeof REPEATS)[number];
  /** `HH:MM`. */
  time: string;
  /** 0 is Sunday. */
  weekday: number;
  /** 1 to 28, which every month has. */
  day: number;
  cron: string;
}

export const DAILY: Schedule = { repeat: "daily", time: "03:00", weekday: 1, day: 1, cron: "" };
export const LAST_COMMON_DAY = 28;

const TIME = /^([01]\d|2[0-3]):([0-5]\d)$/;

export function readSchedule(cron: string | undefined): Schedule {
  if (!cron) return { ...DAILY, repeat: "manual" };
  if (cron === "0 * * * *") return { ...DAILY, repeat: "hourly" };
  const [, minute = "", hour = "", day, weekday] =
    /^(\d+) (\d+) (\*|\d+) \* (\*|[0-6])$/.exec(cron) ?? [];
  const time = `${hour.padStart(2, "0")}:${minute.padStart(2, "0")}`;
  if (day && TIME.test(time)) {
    if (day === "*" && weekday === "*") return { ...DAILY, time };
    if (day === "*") return { ...DAILY, repeat: "weekly", time, weekday: Number(weekday) };
    if (weekday === "*" && Number(day) >= 1 && Number(day) <= LAST_COMMON_DAY) {
      return { ...DAILY, repeat: "monthly", time, day: Number(day) };
    }
  }
  return { ...DAILY, repeat: "cron", cron };
}

/** The cron expression: empty for no schedule, and undefined while the schedule is incomplete. */
export function cronOf({ repeat, time, weekday, day, cron }: Schedule): string | undefined {
  if (repeat === "manual") return "";
  if (repeat === "hourly") return "0 * * * *";
  if (repeat === "cron") return cron.trim() || undefined;
  const [, hour, minute] = TIME.exec(time) ?? [];
  if (!hour) return undefined;
  const days = { daily: "* * *", weekly: `* * ${weekday}`, monthly: `${day} * *` };
  return `${Number(minute)} ${Number(hour)} ${days[repeat]}`;
}

export function weekdayName(weekday: number, locale: string): string {
  // 1 January 2023 was a Sunday.
  const date = new Date(Date.UTC(2023, 0, 1 + weekday));
  return date.toLocaleDateString(locale, { weekday: "long", timeZone: "UTC" });
}
