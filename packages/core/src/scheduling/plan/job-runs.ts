/** Ends a job's run when all its instances have finished, and begins one for each due time. */
import type { DomainEvent } from "../../kernel/event.ts";
import { nextDueTime } from "../../workloads/spec/schedule.ts";
import { WorkloadRunDue, WorkloadRunEnded, WorkloadScheduled } from "../../workloads/workload/events.ts";
import { wantsInstances } from "../../workloads/workload/state.ts";
import type { Instance, Workload } from "../../workloads/placement/instances.ts";

/** Due times further behind are merged into one run. */
const backlogMs = 3_600_000;

export function advanceRun({ id, row }: Workload, instances: readonly Instance[], now: number): readonly DomainEvent[] {
  const {
    spec: { type, schedule },
    nextRunAt,
  } = row;
  if (type !== "job" || row.wanted !== "running") return [];
  if (wantsInstances(row)) {
    const ends = instances.filter(({ inSpec }) => inSpec).map(({ finished }) => finished?.row.ended);
    return ends.includes(undefined)
      ? []
      : [WorkloadRunEnded.of(id, { outcome: ends.every((end) => end === "succeeded") ? "succeeded" : "failed" })];
  }
  if (row.isPaused === true) return [];
  if (schedule === undefined || (nextRunAt !== null && now < nextRunAt)) return [];
  const next = nextDueTime(schedule, nextRunAt === null ? row.since : Math.max(nextRunAt, now - backlogMs));
  if (next === null) return [];
  return [nextRunAt === null ? WorkloadScheduled.of(id, { next }) : WorkloadRunDue.of(id, { dueAt: nextRunAt, next })];
}
