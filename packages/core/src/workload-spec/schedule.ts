import * as Cron from "effect/Cron";
import type { WorkloadSpec } from "./spec.ts";

const hourMs = 3_600_000;

/** The first due time later than `after`, in Unix milliseconds. Null when the schedule is malformed or never comes due. */
export function nextDueTime({ cron, timeZone }: NonNullable<WorkloadSpec["schedule"]>, after: number): number | null {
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
