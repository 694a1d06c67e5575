/** What the page draws of any operation, and what a person may do to it. Nothing here knows a kind. */
import type { OperationAnswer, OperationSummary, TargetSummary } from "@aether/core/internal/maintenance/operation/routes";
import type { Tone } from "./tones.ts";
import { numberText } from "./words.ts";

type Counts = OperationSummary["counts"];

/** In the order of a wave's bar. */
export const targetTones: Readonly<Record<TargetSummary["state"], Tone>> = {
  done: "good",
  "rolled-back": "warn",
  failed: "bad",
  "needs-operator": "bad",
  active: "busy",
  preparing: "busy",
  skipped: "idle",
  queued: "idle",
  pending: "idle",
};

export const operationTones: Readonly<Record<OperationSummary["state"], Tone>> = {
  unapproved: "warn",
  running: "busy",
  paused: "warn",
  stopping: "warn",
  completed: "good",
  cancelled: "idle",
  "rolled-back": "warn",
  failed: "bad",
  "needs-operator": "bad",
};

export const presentStates = (counts: Counts) =>
  (Object.keys(targetTones) as (keyof Counts)[]).filter((state) => counts[state] > 0);

export const countsText = (counts: Counts): string =>
  presentStates(counts)
    .map((state) => `${numberText(counts[state])} ${state.replace("-", " ")}`)
    .join(", ");

export interface StepShown {
  readonly name: string;
  /** Every node is past it. */
  readonly isDone: boolean;
  /** How many nodes are in it, and how many have ended in it by a failure. */
  readonly running: number;
  readonly failed: number;
}

/** `targets` may lack some nodes, but those under way or failed are left out last. */
export function stepsOf({ steps, targets, counts }: OperationAnswer, names = steps): readonly StepShown[] {
  const inState = (...states: readonly string[]) => targets.filter(({ state }) => states.includes(state));
  const open = targets.filter(({ state }) => state !== "done" && state !== "skipped");
  const total = Object.values(counts).reduce((sum, count) => sum + count, 0);
  const isWhole = open.length === total - counts.done - counts.skipped && counts.skipped < total;
  // The step of a node that waits is the last that it has begun, which it may have to take again.
  const reached = isWhole && names === steps ? Math.min(...open.map(({ step }) => steps.indexOf(step ?? ""))) : 0;
  return names.map((name, at) => ({
    name,
    isDone: at < reached,
    running: inState("active", "preparing").filter(({ step }) => step === name).length,
    failed: inState("failed", "needs-operator").filter(({ step }) => step === name).length,
  }));
}

export interface Steering {
  readonly approve: boolean;
  readonly pause: boolean;
  readonly resume: boolean;
  /** It has failed, and its nodes can be tried again or skipped. */
  readonly retry: boolean;
  readonly cancel: boolean;
  /** The node that holds it up. */
  readonly skip: string | null;
  /** The budget with which it could go on. */
  readonly budget: number | null;
  /** What ends the wait, where no button does. */
  readonly command: string | null;
}

/** The runner says which command ends a wait. The gate's button is that command's, so the page repeats none of the runner's rules. */
export function steeringOf({ id, state, blocker, total, endedAt }: OperationAnswer): Steering {
  const command = blocker?.command ?? null;
  const [, verb, flag, value] = new RegExp(`^aether operation (\\w+) ${id}(?: (\\S+))?(?: (\\S+))?$`).exec(command ?? "") ?? [];
  const approve = verb === "approve";
  const retry = flag === "--retry";
  const skip = flag === "--skip" ? value! : null;
  const budget = flag === "--max-unavailable" ? Number(value) : null;
  const hasButton = approve || retry || skip !== null || budget !== null || (verb !== undefined && flag === undefined);
  return {
    approve,
    // A pause lets a node that has changed finish, so it means little for a single one.
    pause: state === "running" && total > 1,
    resume: state === "paused",
    retry,
    cancel: command !== null || endedAt === null,
    skip,
    budget,
    command: hasButton ? null : command,
  };
}
