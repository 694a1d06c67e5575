/** Why the agent must stop a task that runs. */
import type { Task } from "../runtime/runtime.ts";
import type { StopCause } from "./ports.ts";
import { timeoutText } from "./restart-policy.ts";
import type { Wanted } from "./supervision.ts";

export const leaseLost: StopCause = { why: "interrupted", message: "the node's lease has run out" };

export interface Findings {
  readonly lacksLease: boolean;
  readonly isOverdue: boolean;
  readonly eviction: StopCause | undefined;
  /** Why the health check has failed. */
  readonly healthFault: string | undefined;
}

/** The first cause that applies, or null. */
export function causeToStop(
  task: Task,
  wanted: Wanted,
  { lacksLease, isOverdue, eviction, healthFault }: Findings,
): StopCause | null {
  if (wanted === "stopped" || wanted === "deleted") return { why: "ordered", message: "" };
  if (lacksLease) return leaseLost;
  if (isOverdue) return { why: "evicted", message: timeoutText(task), tag: "timeout" };
  if (wanted === "as-is") return null;
  if (wanted.run !== task.run) return { why: "rerun", message: "a restart was ordered" };
  if (eviction !== undefined) return eviction;
  if (healthFault !== undefined)
    return { why: "unhealthy", message: `its health check failed: ${healthFault}`, tag: "unhealthy" };
  return null;
}

export const isOrdered = ({ why }: StopCause): boolean => why === "ordered" || why === "rerun";
