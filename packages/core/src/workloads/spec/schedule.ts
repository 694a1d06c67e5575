/** When a schedule is due. `cron.ts` reads its text. */
import * as Cron from "effect/Cron";
import * as DateTime from "effect/DateTime";
import * as Result from "effect/Result";
import { readCron, type CronFault } from "./cron.ts";
import { isSpecialDay, isSpecialWeekday, matchesSpecialDay, matchesSpecialWeekday, type Day } from "./special-days.ts";
import type { WorkloadSpec } from "./spec.ts";

type Schedule = NonNullable<WorkloadSpec["schedule"]>;

const hourMs = 3_600_000;
const dayMs = 86_400_000;
/** The rarest day, a fifth weekday in February, can be 40 years away. */
const monthsMax = 41 * 12;

/** The first due time later than `after`, in Unix milliseconds. Null when the schedule is malformed or never comes due. */
export function nextDueTime({ cron, timeZone }: Schedule, after: number): number | null {
  if (Result.isSuccess(Cron.parse(cron))) return nextPlain(cron, timeZone, after);
  const reading = readCron(cron);
  if ("message" in reading) return null;
  // Counted from 1970, so that neither a new leader nor a changed file shifts it.
  if ("everyMs" in reading) return (Math.floor(after / reading.everyMs) + 1) * reading.everyMs;
  return nextByMonth(reading.fields, timeZone, after);
}

export function cronFault(cron: string): CronFault | undefined {
  if (nextDueTime({ cron, timeZone: "UTC" }, 0) !== null) return undefined;
  const reading = readCron(cron);
  return "message" in reading
    ? reading
    : { message: "the schedule never comes due: its months have no such day", hint: "write L for a month's last day" };
}

export const isTimeZone = (timeZone: string): boolean => nextPlain("* * * * *", timeZone, 0) !== null;

function nextPlain(cron: string, timeZone: string, after: number): number | null {
  try {
    const parsed = Cron.parseUnsafe(cron, timeZone);
    const next = Cron.next(parsed, after).getTime();
    if (parsed.hours.size > 0 && parsed.hours.size < 24) return next;
    // Cron.next skips the hour that repeats when clocks go back. That suits a time of day, but not a schedule of every hour.
    const repeated = Cron.next(parsed, after - hourMs).getTime() + hourMs;
    return repeated > after && repeated < next && Cron.match(parsed, repeated) ? repeated : next;
  } catch {
    return null;
  }
}

/** Within one month, special days are a plain list of days. */
function nextByMonth(fields: readonly string[], timeZone: string, after: number): number | null {
  const time = fields.slice(0, -3).join(" ");
  const [days = "", months = "", weekdays = ""] = fields.slice(-3);
  const isDue = dayRule(days, weekdays);
  const dueMonths = Cron.parseUnsafe(`0 0 * ${months} *`).months;
  // A zone's month begins and ends within a day of UTC's.
  const from = DateTime.startOf(DateTime.makeUnsafe(after - dayMs), "month");
  for (let ahead = 0; ahead < monthsMax; ahead++) {
    const first = DateTime.add(from, { months: ahead });
    const start = DateTime.toEpochMillis(first);
    const end = DateTime.toEpochMillis(DateTime.add(first, { months: 1 }));
    const { month, weekDay } = DateTime.toPartsUtc(first);
    const last = (end - start) / dayMs;
    if (dueMonths.size > 0 && !dueMonths.has(month)) continue;
    const all = Array.from({ length: last }, (_, at): Day => ({ day: at + 1, weekday: (weekDay + at) % 7, last }));
    const due = all.filter(isDue).map(({ day }) => day);
    if (due.length === 0) continue;
    const next = nextPlain(`${time} ${due.join(",")} ${month} *`, timeZone, Math.max(after, start - dayMs));
    if (next === null || next < end + dayMs) return next;
  }
  return null;
}

/** As in every cron, a day must match both fields if one begins with `*`, and otherwise either. */
function dayRule(days: string, weekdays: string): (day: Day) => boolean {
  const dayRules = days.split(",").map((item) => {
    if (isSpecialDay(item)) return (day: Day) => matchesSpecialDay(item, day);
    const plain = Cron.parseUnsafe(`0 0 ${item} * *`).days;
    return ({ day }: Day) => plain.size === 0 || plain.has(day);
  });
  const weekdayRules = weekdays.split(",").map((item) => {
    if (isSpecialWeekday(item)) return (day: Day) => matchesSpecialWeekday(item, day);
    const plain = Cron.parseUnsafe(`0 0 * * ${item}`).weekdays;
    return ({ weekday }: Day) => plain.size === 0 || plain.has(weekday);
  });
  const needsBoth = days.startsWith("*") || weekdays.startsWith("*");
  return (day) => {
    const matches = [dayRules, weekdayRules].map((rules) => rules.some((rule) => rule(day)));
    return needsBoth ? matches.every(Boolean) : matches.some(Boolean);
  };
}
