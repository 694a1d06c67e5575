/** Decides from a workload's state whether the start that a command follows has succeeded, has failed, or is still open. */
import { awaitsMachine, isCheckingNode } from "@aether/core/internal/workloads/auction/reasons";
import { uncheckedTrialMsMax } from "@aether/core/internal/workloads/bid/protocol";
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { hasCheck } from "@aether/core/internal/workloads/spec/checks";

/** An outcome is final only once it has lasted `holdMs`. */
export type Outcome = { readonly holdMs: number } & (
  | { readonly is: "ready" | "waiting" | "stopped" | "pending" }
  | { readonly is: "broken"; readonly instance: InstanceShown }
);

/** From this many restarts on, an instance counts as crash-looping. */
const restartsMax = 2;
/** Without a health check, a program that crashes at its start is `running` for a moment. */
export const provenMs = 1_000;
const nextAuctionMs = 17_000;
/** Reasons to wait that pass by themselves: agents that are busy, or still connecting. */
const passing = new Set(["late", "contact", "not-asked", "preemption"]);

export const isCurrent = (instance: InstanceShown, { revision, run }: WorkloadShown): boolean =>
  (instance.revision === revision || instance.isUpdateDeferred === true) && instance.run === run;

export interface Start {
  /** A scheduled job was told to run now. */
  readonly runsNow: boolean;
  /** Whether the command changed the workload. If not, its reasons to wait predate the command, so the next auction is awaited. */
  readonly changed: boolean;
  /** Whether --timeout was given. */
  readonly isTimed?: boolean;
  /** Each placement's restart count before this start. Those restarts are not held against it. */
  readonly restartsBefore: ReadonlyMap<string, number>;
}

export function evaluateOutcome(workload: WorkloadShown, start: Start): Outcome {
  const { state, type, spec, waiting } = workload;
  if (state === "stopping" || state === "stopped" || state === "removed") return { is: "stopped", holdMs: 0 };
  // Without agents no due time is set.
  if (spec.schedule && !start.runsNow)
    return workload.nextRunAt === null ? { is: "waiting", holdMs: 10_000 } : { is: "ready", holdMs: 0 };
  const instance = brokenInstance(workload, start);
  if (instance !== undefined) return { is: "broken", instance, holdMs: 0 };
  if (state === "succeeded" || state === "scheduled") return { is: "ready", holdMs: 0 };
  if (state === "running" && type !== "job") return { is: "ready", holdMs: hasCheck(spec.template) ? 0 : provenMs };
  const unready = workload.instances.find(
    (one) => isCurrent(one, workload) && one.state === "running" && one.health === "unhealthy",
  );
  if (unready !== undefined && spec.template.readiness !== undefined && type !== "job" && start.isTimed !== true)
    return { is: "broken", instance: unready, holdMs: spec.template.readiness.intervalMs };
  const reasons = waiting?.reasons ?? [];
  // While a job's instances run, the waiting ones are not stuck: they get the room when those end.
  const isBusy = workload.instances.some(
    (one) => ["placed", "starting", "stopping"].includes(one.state) || (type === "job" && one.state === "running"),
  );
  if (reasons.length === 0 || isBusy) return { is: "pending", holdMs: Infinity };
  if (reasons.some(awaitsMachine)) return { is: "waiting", holdMs: Infinity };
  if (reasons.some(isCheckingNode)) return { is: "waiting", holdMs: uncheckedTrialMsMax + nextAuctionMs };
  if (reasons.some(({ reason }) => passing.has(reason))) return { is: "waiting", holdMs: 30_000 };
  return { is: "waiting", holdMs: start.changed || waiting?.auction === null ? 1_000 : nextAuctionMs };
}

function brokenInstance(workload: WorkloadShown, { restartsBefore }: Start): InstanceShown | undefined {
  const { instances, earlier, type, waiting } = workload;
  const loops = ({ state, restarts, placement }: InstanceShown): boolean =>
    state === "restarting" && restarts >= restartsMax && restarts !== restartsBefore.get(placement);
  const goesOn = type === "job" && workload.state !== "failed" && workload.state !== "scheduled";
  const crashed = goesOn
    ? undefined
    : instances.find((one) => isCurrent(one, workload) && (one.state === "failed" || loops(one)));
  const placed = new Set(instances.map(({ name }) => name));
  const refused = earlier.find((one) => one.state === "refused" && isCurrent(one, workload) && !placed.has(one.name));
  return crashed ?? ((waiting?.reasons.length ?? 0) > 0 ? refused : undefined);
}
