/**
 * An instance's course, from its node's reports: when it last worked, and when its present failure began.
 *
 * A *run* is a time in which the instance was ready. Being ready proves little, since a program without a check is ready until it crashes.
 * So a run is *steady* only if it has lasted a minute; or no failure has ended it; or it has lasted some seconds, and much longer than
 * every run after it. The last case tells a fault that came from outside from a program that always crashes after a while.
 */
import { PlacementReported } from "../../workloads/placement/events.ts";
import type { PlacementReport } from "../../workloads/placement/report.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import type { Inquiry } from "./chain.ts";
import { eventsOfWorkload } from "./definitions.ts";
import type { Logged } from "./history.ts";

type Report = Logged<typeof PlacementReported.Type>;

export interface Course {
  /** The reports of failure since the last steady run, oldest first. */
  readonly failures: readonly Report[];
  /** The index at which the process of the last steady run was first reported. 0 if the log that was read has no such run. */
  readonly steadyStart: number;
  /** The same for the newest process. */
  readonly newestStart: number;
  /** When the last steady run failed. If it has not, when it began: what a program reads at its start was good only then. */
  readonly workedUntil: number;
  /** The last steady run itself followed a crash. */
  readonly recurs: boolean;
}

interface Run {
  readonly ready: Report;
  readonly lastedMs: number;
  readonly end: "failure" | "order" | "none";
}

export const steadyMs = 60_000;
const brieflyMs = 5_000;
const longerFactor = 3;

/** What a node says in an ordinary start or restart. The log also holds the words of older agents. */
const harmlessMessages = new Set([
  "",
  "a restart was ordered",
  "it gets its artifacts and volumes",
  "it unpacks its artifact",
  "it loads its image",
  "its init runs",
  "its node cleans up after the old instance",
  "it waits for an earlier placement to end",
]);

export function isFailure({ phase, health, message }: PlacementReport): boolean {
  if (phase === "failed" || phase === "refused" || (phase === "running" && health === "unhealthy")) return true;
  return phase !== "stopped" && phase !== "succeeded" && !harmlessMessages.has(message);
}

export const reportsReady = ({ phase, health, isPaused }: PlacementReport): boolean =>
  phase === "succeeded" || (phase === "running" && isPaused !== true && (health === "healthy" || health === "unchecked"));

const processOf = ({ event: { id, state } }: Report): string => `${id} ${state.run} ${state.restarts}`;

/** Equal for two reports of one kind of failure. */
const signatureOf = ({ event }: Report): string =>
  event.state.message.replace(/; (?:it restarts|restarts in a row).*/, "").replaceAll(/has not passed|failed|:\d+/g, "");

export function readCourse(inquiry: Inquiry, workload: Workload, { id, row }: Placement): Course {
  const reports = eventsOfWorkload(inquiry, workload, PlacementReported)
    .filter(({ event }) => event.id.startsWith(`${row.workload}.${row.slot}.`))
    .toReversed();
  const run = findSteadyRun(listRuns(reports, inquiry.now), id);
  const steady = run?.ready;
  const since = reports.filter(({ index, event }) => index > (steady?.index ?? 0) && isFailure(event.state));
  // An earlier placement that ended with another failure had another cause.
  const newest = since.at(-1);
  const lastOfEach = new Map(since.map((report) => [report.event.id, report]));
  const other = [...lastOfEach.values()].findLast(
    (report) => report.event.id !== id && newest !== undefined && signatureOf(report) !== signatureOf(newest),
  );
  const running = reports.filter(({ event }) => event.state.phase === "running");
  const startOf = (report: Report | undefined): number =>
    report === undefined ? 0 : (running.find((each) => processOf(each) === processOf(report)) ?? report).index;
  return {
    failures: since.filter(({ index }) => index > (other?.index ?? 0)),
    steadyStart: startOf(steady),
    newestStart: startOf(running.at(-1)),
    workedUntil: (steady?.at ?? 0) + (run?.end === "failure" ? run.lastedMs : 0),
    recurs: (steady?.event.state.restarts ?? 0) > 0,
  };
}

/** Oldest first. */
function listRuns(reports: readonly Report[], now: number): readonly Run[] {
  const runs = new Array<Run>();
  const open = new Map<string, Report>();
  for (const report of reports) {
    const { id, state } = report.event;
    const ready = open.get(id);
    const goesOn = ready !== undefined && reportsReady(state) && processOf(ready) === processOf(report);
    if (ready !== undefined && !goesOn) {
      const hasFailed = isFailure(state) || state.restarts > ready.event.state.restarts;
      runs.push({ ready, lastedMs: report.at - ready.at, end: hasFailed ? "failure" : "order" });
      open.delete(id);
    }
    if (reportsReady(state) && !goesOn) open.set(id, report);
  }
  for (const ready of open.values())
    runs.push({ ready, lastedMs: now - ready.at, end: ready.event.state.phase === "succeeded" ? "order" : "none" });
  return runs.toSorted((a, b) => a.ready.index - b.ready.index);
}

/** A run that goes on in another placement than `failing` is the one that this is to replace. */
function findSteadyRun(runs: readonly Run[], failing: string): Run | undefined {
  let longestLaterMs = 0;
  for (const run of runs.toReversed()) {
    if (run.lastedMs >= steadyMs || run.end === "order") return run;
    if (run.end === "none" && run.ready.event.id !== failing) return run;
    if (run.end === "none") continue;
    if (run.lastedMs >= Math.max(brieflyMs, longerFactor * longestLaterMs) && !isRepeated(run, runs)) return run;
    longestLaterMs = Math.max(longestLaterMs, run.lastedMs);
  }
  return undefined;
}

/** Whether the same placement has had a like run before: then this one is only the newest of a row. */
const isRepeated = (run: Run, runs: readonly Run[]): boolean =>
  runs.some(
    ({ ready, lastedMs, end }) =>
      ready.index < run.ready.index &&
      ready.event.id === run.ready.event.id &&
      end === "failure" &&
      lastedMs < steadyMs &&
      longerFactor * lastedMs > run.lastedMs,
  );
