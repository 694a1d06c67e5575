import * as Cron from "effect/Cron";
import type { WorkloadSpec } from "./spec.ts";

/** The first due time later than `after`, in Unix milliseconds. Null when the schedule is malformed or never comes due. */
export function nextDueTime({ cron, timeZone }: NonNullable<WorkloadSpec["schedule"]>, after: number): number | null {
  try {
    return Cron.next(Cron.parseUnsafe(cron, timeZone), after).getTime();
  } catch {
    return null;
  }
}
