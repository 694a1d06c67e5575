/** When a schedule is due. `cron.ts` reads its text, `croner` knows the calendar, and this file decides what happens when clocks change. */
import { Cron, CronPattern } from "croner";
import * as DateTime from "effect/DateTime";
import * as Option from "effect/Option";
import { readCron, type CronFault } from "./cron.ts";
import type { WorkloadSpec } from "./spec.ts";

type Schedule = NonNullable<WorkloadSpec["schedule"]>;

/** A schedule without a zone. Its dates are what a clock on the wall shows, written as UTC. */
interface Calendar {
  readonly cron: Cron;
  readonly isHourly: boolean;
}

const hourMs = 3_600_000;

/** The first due time later than `after`, in Unix milliseconds. Null when the schedule is malformed or never comes due. */
export function nextDueTime({ cron, timeZone }: Schedule, after: number): number | null {
  const reading = readCron(cron);
  if ("message" in reading) return null;
  // Counted from 1970, so that neither a new leader nor a changed file shifts it.
  if ("everyMs" in reading) return (Math.floor(after / reading.everyMs) + 1) * reading.everyMs;
  const zone = Option.getOrNull(DateTime.zoneFromString(timeZone));
  if (zone === null) return null;

  const calendar = makeCalendar(reading.fields);
  // Within an hour of a change of clocks, the next time may be one of the clock before the change, or of the clock after it.
  const nearby = [after - hourMs, after, after + hourMs].map((time) => DateTime.makeZonedUnsafe(time, { timeZone: zone }));
  const offsets = new Set(nearby.map(DateTime.zonedOffset));
  const dueTimes = [...offsets].flatMap((offsetMs) => findDueTimes(calendar, zone, after + offsetMs, after));
  return dueTimes.length === 0 ? null : Math.min(...dueTimes);
}

export function cronFault(cron: string): CronFault | undefined {
  const reading = readCron(cron);
  if ("message" in reading) return reading;
  if ("everyMs" in reading || makeCron(reading.fields).nextRun(DateTime.toDateUtc(DateTime.makeUnsafe(0))) !== null)
    return undefined;
  return { message: "the schedule never comes due: its months have no such day", hint: "write L for a month's last day" };
}

export const isTimeZone = (timeZone: string): boolean => Option.isSome(DateTime.zoneFromString(timeZone));

function makeCalendar(fields: readonly string[]): Calendar {
  const cron = makeCron(fields);
  return { cron, isHourly: new CronPattern(cron.getPattern() ?? "", undefined, cron.options).hour.every(Boolean) };
}

function makeCron(fields: readonly string[]): Cron {
  const [days = "", , weekdays = ""] = fields.slice(-3);
  // A step over the weekdays goes on to 7, which is Sunday. `croner` would stop at Saturday.
  const upToSunday = weekdays.replaceAll(/(?<=^|,)(\w+)\//g, "$1-7/");
  const pattern = [...fields.slice(0, -1), upToSunday].join(" ");
  // As in every cron, a day must match both fields if one begins with `*`, and otherwise either.
  const options = { utcOffset: 0, sloppyRanges: true, domAndDow: days.startsWith("*") || weekdays.startsWith("*") };
  return new Cron(pattern, options);
}

/**
 * A time that the clocks skip comes due that much later. A time that they repeat comes due once, unless the schedule runs in every hour.
 * Given the zone, `croner` would run some nightly jobs twice, and leave others out.
 */
function findDueTimes(calendar: Calendar, timeZone: DateTime.TimeZone, wallMs: number, after: number): readonly number[] {
  const passes = calendar.isHourly ? (["compatible", "later"] as const) : (["compatible"] as const);
  const wallTime = DateTime.toDateUtc(DateTime.makeUnsafe(wallMs));
  for (let next = calendar.cron.nextRun(wallTime); next !== null; next = calendar.cron.nextRun(next)) {
    const wall = next;
    const dueTimes = passes
      .map((disambiguation) => DateTime.makeZonedUnsafe(wall, { timeZone, adjustForTimeZone: true, disambiguation }))
      .map(DateTime.toEpochMillis)
      .filter((time) => time > after);
    if (dueTimes.length > 0) return dueTimes;
  }
  return [];
}
