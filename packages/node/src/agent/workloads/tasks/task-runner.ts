/**
 * Takes one placement from its stored record to what the cluster wants, one step at a time (docs/internals/workloads.md).
 *
 * A wake makes one step due. The step is chosen afresh from the record and the view, and a step that saves the record makes the next one due.
 * So every step can be repeated, and the next agent goes on from the record after a crash. A step that throws is repeated after 5 s.
 *
 * This file has the loop, and the order of steps for a task that is down. Its parts:
 * - task-state.ts: the record, and when a change of it counts;
 * - task-starter.ts: preparing and starting, and what a failure of either means;
 * - run-supervisor.ts: the order of steps for a task that may run, its stop and its exit;
 * - task-lease.ts: what the node's lease means for a singleton;
 * - hooks/: the features, which add steps at the points that hooks/hook.ts names.
 */
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { isFinal } from "@aether/core/internal/workloads/placement/transitions";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import type { NodeAssignment, Task } from "../runtime/runtime.ts";
import { firstStep, ifHooksAgree, type Step, type TaskHook } from "./hooks/hook.ts";
import { createHooks } from "./hooks/list.ts";
import type { StopCause, TaskRecord, WorkPorts } from "./ports.ts";
import { isLaunched, reasonOf } from "./record.ts";
import { timeoutText } from "./restart-policy.ts";
import { RunSupervisor } from "./run-supervisor.ts";
import type { Supervision, Wanted } from "./supervision.ts";
import type { TaskContext } from "./task-context.ts";
import { TaskLease } from "./task-lease.ts";
import { TaskStarter } from "./task-starter.ts";
import { TaskState } from "./task-state.ts";
import { ownFilesOf } from "@aether/core/internal/workloads/spec/scratch-root";

export const retryMs = 5_000;
const cleansUpOldInstance = "its node cleans up after the old instance";

export class TaskRunner {
  readonly #ports: WorkPorts;
  readonly #node: Supervision;
  readonly #state: TaskState;
  readonly #lease: TaskLease;
  readonly #hooks: readonly TaskHook[];
  readonly #runs: RunSupervisor;
  readonly #starter: TaskStarter;
  /** The loop of steps, while it runs. */
  #stepping: Promise<void> | null = null;
  #cancelWakeTimer: (() => void) | undefined;
  #cancelTimeoutTimer: (() => void) | undefined;
  /** Why the last step failed, so that a repeated failure is logged once. The text is empty while the task is not stuck. */
  #fault = "";

  constructor(ports: WorkPorts, node: Supervision, record: TaskRecord) {
    this.#ports = ports;
    this.#node = node;
    this.#state = new TaskState(ports, node, record);
    this.#lease = new TaskLease(ports, node, this.#state, (error) => this.#noteFailedFence(error));
    const context: TaskContext = {
      ports,
      node,
      state: this.#state,
      lease: this.#lease,
      wake: () => this.wake(),
      wakeAfter: (ms) => this.#wakeAfter(ms),
    };
    this.#hooks = createHooks(context);
    this.#runs = new RunSupervisor(context, this.#hooks);
    this.#starter = new TaskStarter(context, this.#hooks, this.#runs);
  }

  get record(): TaskRecord {
    return this.#state.record;
  }

  get fault(): string {
    return this.#fault;
  }

  /** Null while the record says "running" and this process does not watch the run, as before a stored record is compared with what runs. */
  get report(): PlacementReport | null {
    const { record, run } = this.#state;
    return record.report.phase === "running" && run === null ? null : record.report;
  }

  /** Makes a step due. Two things cannot wait for the step under way: ending a preparation that is no longer wanted, and the lease's fence. */
  wake(): void {
    const isWantedRunning = typeof this.#state.wanted() !== "string";
    if (!isWantedRunning) this.#starter.abortPreparation();
    this.#lease.fenceIfLost();
    this.#state.isStepDue = true;
    this.#stepping ??= Promise.resolve().then(() => this.#takeDueSteps());
  }

  /** Stops the present run. The eviction of a task that does not run is forgotten. */
  evict(cause: StopCause): void {
    if (this.#state.run !== null) this.#state.run.eviction = cause;
    this.wake();
  }

  /** Ends the supervision, while the workload keeps running. Resolves after the step under way. */
  async close(): Promise<void> {
    this.#state.isClosed = true;
    this.#starter.abortPreparation();
    await this.#stepping;
    this.#cancelWakeTimer?.();
    this.#cancelTimeoutTimer?.();
    for (const hook of this.#hooks) hook.close?.();
    this.#state.run?.stopChecks?.();
  }

  async #takeDueSteps(): Promise<void> {
    const state = this.#state;
    while (state.isStepDue && !state.isClosed) {
      state.isStepDue = false;
      try {
        await this.#step();
        // The task has recovered only when all due steps have passed, because a later one may fail as before.
        if (!state.isStepDue) this.#clearFault();
      } catch (error) {
        this.#retryFailedStep(reasonOf(error));
      }
    }
    this.#stepping = null;
    this.#wakeAtTimeout();
  }

  /**
   * Takes the first step that applies:
   * 1. A task that may run is supervised. This holds under any view, because a lease or a job's time can end while the view says "as-is".
   * 2. Under "as-is", a task that is down is neither started, reported as stopped, nor cleaned up.
   * 3. A task in a final phase gives back what it holds. This comes before 4 and 5, so that the phase is kept and the task never starts again.
   * 4. A task that is no longer wanted is reported as stopped, also if it never began. The next step is then 3.
   * 5. A task that is wanted moves towards its start.
   */
  #step(): Promise<void> | void {
    const { record } = this.#state;
    const wanted = this.#state.wanted();
    if (record.task !== null && isLaunched(record)) return this.#runs.step(record.task, wanted);
    if (wanted === "as-is") return;
    if (isFinal(record.report.phase)) return this.#release(wanted);
    if (wanted === "stopped" || wanted === "deleted") return this.#state.save({}, { phase: "stopped", message: "" });
    const step = this.#chooseStepTowardsStart(wanted);
    return step();
  }

  /**
   * The first step that applies to a task that is down and wanted:
   * 1. The hooks' `whileDown` steps. They come before all waits, so that a machine that waits for its restart still gives up a disk.
   * 2. Wait for an earlier placement, and
   * 3. wait while the node may be a copy. Both come before the preparation, which takes volumes and ports.
   * 4. Prepare the task, once.
   * 5. Take up a new run number. This clears a job's time limit and the back-off, so it comes before both.
   * 6. Fail a job whose time is up. This comes before the remaining waits, because the time limit counts through them.
   * 7. Wait for the lease.
   * 8. Wait for the end of the back-off, and for room on the disk.
   * 9. Start, if the hooks agree. They are asked last, so that secrets are fetched just before they are used.
   */
  #chooseStepTowardsStart(assignment: NodeAssignment): Step {
    const beforePreparation =
      firstStep(this.#hooks, (hook) => hook.whileDown?.(assignment)) ??
      this.#waitForEarlierPlacement(assignment) ??
      this.#waitWhileNodeMayBeCopy(assignment);
    if (beforePreparation !== undefined) return beforePreparation;

    const { task, stage } = this.#state.record;
    if (task === null || stage === "new") return () => this.#prepare(assignment);

    return (
      this.#takeUpNewRun(task, assignment) ??
      this.#failIfOverdue(task) ??
      this.#waitForLease(task) ??
      this.#waitForBackOff() ??
      this.#waitForRoom(assignment) ??
      this.#startIfHooksAgree(task)
    );
  }

  /** Another placement, or the deletion of a volume, may still hold what this one must have alone. */
  #waitForEarlierPlacement(assignment: Assignment): Step | undefined {
    if (!this.#node.isBlocked(this.#state.record.id, assignment)) return undefined;
    const fault = this.#node.earlierFault?.(assignment);
    return () => this.#state.report({ message: `${cleansUpOldInstance}${fault ? `: ${fault}` : ""}` });
  }

  /** A wait that is over must not stay in the report, where it would seem to be the cause of a slow start. */
  #prepare(assignment: NodeAssignment): Promise<void> {
    if (this.#state.record.report.message.startsWith(cleansUpOldInstance)) this.#state.report({ message: "" });
    return this.#starter.prepare(assignment);
  }

  /** Another machine with the same disk may be running the task. A task that this process has seen running here is restarted all the same. */
  #waitWhileNodeMayBeCopy(assignment: Assignment): Step | undefined {
    if (this.#state.wasSeenRunning) return undefined;
    const doubt = this.#node.copyDoubt?.(assignment);
    if (doubt === undefined) return undefined;
    return () => this.#state.report({ message: doubt });
  }

  /** Any other number counts, also a lower one: a recovery of the cluster can take a run back. */
  #takeUpNewRun(task: Task, { run, dueAt }: Assignment): Step | undefined {
    if (run === task.run) return undefined;
    return () => this.#state.save({ task: { ...task, run, dueAt }, restartsInRow: 0, startAt: 0, endsAt: null }, { run });
  }

  #failIfOverdue(task: Task): Step | undefined {
    if (!this.#state.isOverdue()) return undefined;
    return () => this.#state.save({}, { phase: "failed", message: timeoutText(task), cause: "timeout" });
  }

  #waitForLease(task: Task): Step | undefined {
    if (!this.#lease.isAwaited(task)) return undefined;
    return () => this.#state.report({ message: "it waits for the node's lease" });
  }

  /** A back-off does not outlast a reboot, because its end is a time on the earlier boot's clock. */
  #waitForBackOff(): Step | undefined {
    const { boot, startAt } = this.#state.record;
    const { clock } = this.#ports;
    const isBackingOff = boot === this.#ports.boot && startAt > clock.now();
    if (!isBackingOff) return undefined;
    return () => this.#wakeAfter(startAt - clock.now());
  }

  #waitForRoom(assignment: Assignment): Step | undefined {
    if (this.#state.record.awaitsRoom !== true) return undefined;
    return async () => {
      const refusal = (await this.#ports.resources.findRefusal?.(assignment)) ?? null;
      if (refusal === null) return this.#state.save({ awaitsRoom: false });
      this.#state.report({ message: refusal, cause: "no-room" });
      this.#wakeAfter(retryMs);
    };
  }

  /** The start takes one of the node's slots for starts, and may have to queue for it. */
  #startIfHooksAgree(task: Task): Step {
    const start = (): Promise<void> => this.#node.starts.run(() => this.#starter.start(task));
    return () => ifHooksAgree(this.#hooks, (hook) => hook.mayStart?.(task), start);
  }

  /**
   * The first step frees all but the record, the log, the volumes and the instance's own files. The second deletes those files, once the
   * cluster has released them. The last deletes record and log, once the placement has left the view.
   */
  async #release(wanted: Wanted): Promise<void> {
    const { id, task, hasKeptFiles, wasEvicted } = this.#state.record;
    const { resources, store } = this.#ports;
    if (task !== null) {
      const runtime = await this.#ports.runtimeOf(task);
      const ownFiles = ownFilesOf(task);
      // An eviction must free the disk that the container has filled.
      const keeps = ownFiles !== undefined && this.#node.keepsFiles(id) && !(ownFiles === "container" && wasEvicted === true);
      await (keeps ? runtime.setAside?.(task) : resources.discardKept?.(id));
      await runtime.remove(task);
      await resources.release(id, task);
      await this.#state.save({ task: null, paths: resources.pathsOf?.(task) ?? [], ...(keeps && { hasKeptFiles: true }) });
      this.#node.onReleased();
    } else if (hasKeptFiles === true && !this.#node.keepsFiles(id)) {
      await resources.discardKept?.(id);
      await this.#state.save({ hasKeptFiles: false });
    } else if (wanted === "deleted") {
      // A damaged record does not say whether files were set aside.
      await resources.discardKept?.(id);
      await resources.release(id);
      await store.delete(id);
      this.#state.isClosed = true;
      this.#node.onDeleted(id);
    }
  }

  /** The reason becomes the report's message, unless the phase is final: that message says why the task has ended. */
  #retryFailedStep(why: string): void {
    const { id, report } = this.#state.record;
    const isNew = why !== this.#fault;
    if (isNew) this.#ports.log.warn("task-stuck", { task: id, why });
    this.#fault = why;
    // A successor that waits for this task reports the reason instead.
    if (isNew && isFinal(report.phase)) this.#node.onStuck?.();
    if (!isFinal(report.phase)) this.#state.report({ message: why });
    this.#wakeAfter(retryMs);
  }

  #noteFailedFence(error: unknown): void {
    this.#fault = reasonOf(error);
    this.#ports.log.warn("task-stuck", { task: this.#state.record.id, why: this.#fault });
  }

  #clearFault(): void {
    if (this.#fault === "") return;
    this.#ports.log.info("task-unstuck", { task: this.#state.record.id });
    this.#fault = "";
  }

  /** Replaces the wake that an earlier call has set. */
  #wakeAfter(ms: number): void {
    this.#cancelWakeTimer?.();
    this.#cancelWakeTimer = this.#ports.clock.after(ms, () => this.wake());
  }

  /** A job's time limit has a timer of its own, so that no other wait replaces it. */
  #wakeAtTimeout(): void {
    this.#cancelTimeoutTimer?.();
    if (this.#state.isClosed || isFinal(this.#state.record.report.phase)) return;
    const leftMs = this.#state.timeLeftMs();
    if (leftMs !== null && leftMs > 0) this.#cancelTimeoutTimer = this.#ports.clock.after(Math.ceil(leftMs), () => this.wake());
  }
}
