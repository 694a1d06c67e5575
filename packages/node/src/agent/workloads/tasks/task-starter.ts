/**
 * Prepares and starts a task, and decides what a failure of either means. The record's `stage` goes from `new` by `idle` and `launching` to
 * `launched`. `launching` is saved before the runtime is called, so that the next agent asks the runtime and starts no second copy.
 */
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { Uncovered } from "../runtime/guard.ts";
import type { Task } from "../runtime/runtime.ts";
import { isNewRunForbidden, type TaskHook } from "./hooks/hook.ts";
import { isReadyAtStart } from "./init-wait.ts";
import type { TaskRecord } from "./ports.ts";
import { isLaunched, reasonOf } from "./record.ts";
import { unknownExit } from "./restart-policy.ts";
import type { RunSupervisor } from "./run-supervisor.ts";
import { leaseLost } from "./stop-cause.ts";
import type { TaskContext } from "./task-context.ts";
import { atOwnAddress, listReportedPorts } from "../runtime/own-interface.ts";

const uncoveredRetryMs = 1_000;
/** A step of the preparation is named only after this time, because each report is an entry of the log. */
const slowStepMs = 10_000;

/** A plain command has nothing to load or to undo. So its preparation does not queue behind images, and saves nothing. */
const isPlainCommand = ({ template }: Assignment): boolean => template.kind === "process" && template.artifact === undefined;

export class TaskStarter {
  readonly #context: TaskContext;
  readonly #hooks: readonly TaskHook[];
  readonly #runs: RunSupervisor;
  #preparation: AbortController | null = null;

  constructor(context: TaskContext, hooks: readonly TaskHook[], runs: RunSupervisor) {
    this.#context = context;
    this.#hooks = hooks;
    this.#runs = runs;
  }

  /** A preparation that fails refuses the placement. One that was aborted does not: the next step decides what becomes of the task. */
  async prepare(assignment: Assignment): Promise<void> {
    const { node } = this.#context;
    this.#preparation = new AbortController();
    const { signal } = this.#preparation;
    const slots = isPlainCommand(assignment) ? node.starts : node.preparations;
    try {
      await slots.run(() => this.#acquireAndLoad(assignment, signal), signal);
    } catch (error) {
      if (!signal.aborted) await this.#refuse(assignment, reasonOf(error));
    } finally {
      this.#preparation = null;
    }
  }

  abortPreparation(): void {
    this.#preparation?.abort();
  }

  /** After a start the next step adopts the run, and only that reports it as running. */
  async start(prepared: Task): Promise<void> {
    const { ports, state, lease } = this.#context;
    const runtime = await ports.runtimeOf(prepared);
    if (!this.#mayStillStart(prepared)) return;
    try {
      const task = await ports.resources.renew(prepared);
      const inputs = await ports.resources.inputsOf(task);
      await this.#saveLaunch(task);
      if (!this.#mayStillStart(prepared)) return await state.save({ stage: "idle" });
      lease.clearFence();
      await runtime.start(task, inputs).catch((error: unknown) => {
        // An engine may quote the command, and the members keep the reason of a failed start.
        if (inputs.secrets !== undefined && error instanceof Error) error.message = inputs.secrets.hide(error.message);
        throw error;
      });
      state.remember({ stage: "launched" });
    } catch (error) {
      // A start that has failed halfway may have left something running.
      await runtime.stop(prepared, 0);
      await this.#handleFailedStart(prepared, error);
    }
  }

  async #acquireAndLoad(assignment: Assignment, signal: AbortSignal): Promise<void> {
    const { ports, state } = this.#context;
    const acquiring = ports.resources.acquire(state.record.id, assignment, signal);
    const task = await this.#reportIfSlow("it gets its artifacts and volumes", acquiring);
    state.remember({ task });
    state.report({ run: task.run });
    // The task is stored before the runtime loads anything, so that the next agent can remove what was loaded.
    if (!isPlainCommand(assignment)) await state.save({});
    const runtime = await ports.runtimeOf(task);
    const loading = task.template.kind === "process" ? "it unpacks its artifact" : "it loads its image";
    await this.#reportIfSlow(loading, runtime.prepare(task, signal));
    // The start saves the stage. After a crash before that, the task is prepared again.
    state.remember({ stage: "idle" });
    state.isStepDue = true;
  }

  async #reportIfSlow<A>(message: string, step: Promise<A>): Promise<A> {
    const { ports, state } = this.#context;
    const cancel = ports.clock.after(slowStepMs, () => state.report({ message }));
    try {
      return await step;
    } finally {
      cancel();
      if (state.record.report.message === message) state.report({ message: "" });
    }
  }

  /** The view and the lease can change while a start queues for its slot, and again while its record is written. */
  #mayStillStart(task: Task): boolean {
    const { state, lease } = this.#context;
    if (state.isClosed) return false;
    const wanted = state.wanted();
    if (typeof wanted === "string" || isNewRunForbidden(this.#hooks, wanted)) return false;
    return !lease.isAwaited(task);
  }

  #saveLaunch(task: Task): Promise<void> {
    const { boot, clock } = this.#context.ports;
    const located = atOwnAddress(task);
    // A task is ready at its start if it has neither a check nor an init to wait for.
    const health = isReadyAtStart(task.template) ? "unchecked" : "unknown";
    const timeLimit = this.#timeLimitOf(task);
    const changes = { task, stage: "launching", boot, startAt: clock.now(), ...timeLimit } as const;
    return this.#context.state.save(changes, { host: located.host, ports: listReportedPorts(located), health });
  }

  /** A job's time limit begins with its first start. A restart in the same boot gets only what is left of it. */
  #timeLimitOf({ template: { timeoutMs } }: Task): Pick<TaskRecord, "endsAt"> {
    if (timeoutMs === undefined) return {};
    const { ports, state } = this.#context;
    return { endsAt: ports.clock.now() + Math.min(timeoutMs, state.timeLeftMs() ?? timeoutMs) };
  }

  /**
   * The first outcome that applies wins. The first two are faults of the node, and so come before those that blame the workload:
   * 1. The deadman could not cover the run, so the program has not begun. The start is repeated after 1 s, and counts as no restart.
   * 2. The lease was lost during the launch. The task is treated like a run that the lease has interrupted.
   * 3. The task has never run. The placement is refused.
   * 4. The task has run before. The failure counts as a failed run under the restart policy, and the report keeps the last exit.
   */
  #handleFailedStart(task: Task, error: unknown): Promise<void> {
    const { ports, state, lease } = this.#context;
    const message = reasonOf(error);
    const lastExit = state.record.report.exit;
    if (error instanceof Uncovered)
      return state.save({ stage: "idle", startAt: ports.clock.now() + uncoveredRetryMs }, { message });
    if (isLaunched(state.record) && lease.isLost(task)) return this.#runs.handleExit(task, unknownExit, leaseLost);
    if (lastExit === null) return this.#refuse(task, message, { stage: "idle" });
    return this.#runs.handleExit(task, lastExit, { why: "unhealthy", message });
  }

  /** `refused` is final, and the cluster auctions the instance again. Volumes that were made for it go first; a failure of that is only logged. */
  async #refuse(assignment: Assignment, message: string, changes: Partial<TaskRecord> = {}): Promise<void> {
    const { ports, state } = this.#context;
    const warn = (error: unknown): void => ports.log.warn("volume-not-deleted", { task: state.record.id, why: reasonOf(error) });
    await ports.resources.discardNewVolumes?.(assignment).catch(warn);
    const hasLeftFiles = assignment.takesFilesOf !== undefined && !(await this.#hasOwnFiles());
    await state.save({ ...changes, ...(hasLeftFiles && { hasLeftFiles }) }, { phase: "refused", message });
  }

  /** In doubt the task has them, so that the cluster keeps what it has. */
  async #hasOwnFiles(): Promise<boolean> {
    const { ports, state } = this.#context;
    const { task } = state.record;
    if (task === null) return false;
    const runtime = await ports.runtimeOf(task);
    return (await runtime.hasOwnFiles?.(task).catch(() => true)) ?? false;
  }
}
