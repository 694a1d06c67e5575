/**
 * How a feature takes part in the steps of a task (docs/internals/workloads.md). A hook is made once for each task and process,
 * has only the methods that it needs, and is asked in the order of list.ts.
 *
 * A crash can end any step halfway. So a hook keeps in the record what it must not forget, and all its work can be repeated.
 */
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import type { NodeAssignment, Task } from "../../runtime/runtime.ts";
import type { StopCause, TaskRecord } from "../ports.ts";
import type { Wanted } from "../supervision.ts";

/**
 * One piece of work, or a report of what the task waits for. Another step follows only if this one saves the record or wakes the runner. A step
 * that throws is chosen again after 5 s.
 */
export type Step = () => Promise<void> | void;

/** A hook that says no also reports why, and sets a wake. */
export type Consent = boolean | Promise<boolean>;

/** A method that returns a step only chooses it, or returns undefined. A chosen step keeps all later ones from their turn. */
export interface TaskHook {
  /** The task is down and wanted. This is asked before every wait, and before the task is prepared. */
  whileDown?(assignment: NodeAssignment): Step | undefined;
  /** The task is prepared, and only the hooks can still hold its start back. */
  mayStart?(task: Task): Consent;
  /** The task is launched. While a hook has a step here, the runner does not watch or stop the run; only the lease's fence does. */
  takeOver?(task: Task, wanted: Wanted): Step | undefined;
  /** The task runs and is wanted, and the runner has nothing else to do. */
  whileRunning?(task: Task, assignment: NodeAssignment): Step | undefined;
  /** While this holds, a start under way is called off, and a machine's failed checks do not count towards a restart. */
  forbidsNewRun?(assignment: NodeAssignment): boolean;
  /** A restart is ordered, and the run is healthy. A no keeps the run going. */
  mayRestart?(task: Task): Consent;
  /**
   * The cause is recorded, and the stop signal waits for the returned work. That work must end when `mustGiveUp` holds: the agent is ending, the
   * run has exited, or the lease is lost.
   */
  beforeStop?(task: Task, cause: StopCause, mustGiveUp: () => boolean): Promise<void> | undefined;
  /** A run has ended, and its exit is saved and reported after the returned work. Without a `cause` it has ended by itself. */
  beforeExitReport?(task: Task, exit: Exit, cause: StopCause | null): Promise<void> | undefined;
  /** A run has ended, or a restart has failed. The returned changes are saved with the exit. */
  onExit?(): Partial<TaskRecord>;
  /** The agent is ending, and the workload keeps running. */
  close?(): void;
}

export function firstStep(hooks: readonly TaskHook[], choose: (hook: TaskHook) => Step | undefined): Step | undefined {
  for (const hook of hooks) {
    const step = choose(hook);
    if (step !== undefined) return step;
  }
  return undefined;
}

/**
 * Asks one hook after the other, and takes the step unless one says no. Only an answer that is a promise is awaited, so without one nothing can
 * change between the runner's own checks and the step.
 */
export function ifHooksAgree(
  hooks: readonly TaskHook[],
  ask: (hook: TaskHook) => Consent | undefined,
  step: Step,
): Promise<void> | void {
  for (const [index, hook] of hooks.entries()) {
    const consent = ask(hook) ?? true;
    if (consent === true) continue;
    if (consent === false) return;
    const laterHooks = hooks.slice(index + 1);
    return consent.then((agrees) => (agrees ? ifHooksAgree(laterHooks, ask, step) : undefined));
  }
  return step();
}

export const isNewRunForbidden = (hooks: readonly TaskHook[], assignment: NodeAssignment): boolean =>
  hooks.some((hook) => hook.forbidsNewRun?.(assignment) === true);
