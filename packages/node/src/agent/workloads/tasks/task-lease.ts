/**
 * Decides what the node's lease means for one task (docs/internals/fencing.md): whether it may start, whether it must end, and how much
 * grace it then gets. `needsLease` holds for a singleton that neither stays nor runs on when its node is cut off.
 */
import { killAfterMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { needsLease } from "@aether/core/internal/workloads/spec/lease";
import type { Task } from "../runtime/runtime.ts";
import type { WorkPorts } from "./ports.ts";
import { isLaunched } from "./record.ts";
import type { Supervision } from "./supervision.ts";
import type { TaskState } from "./task-state.ts";

export class TaskLease {
  readonly #ports: WorkPorts;
  readonly #node: Supervision;
  readonly #state: TaskState;
  readonly #onFailedFence: (error: unknown) => void;
  #isFenced = false;

  constructor(ports: WorkPorts, node: Supervision, state: TaskState, onFailedFence: (error: unknown) => void) {
    this.#ports = ports;
    this.#node = node;
    this.#state = state;
    this.#onFailedFence = onFailedFence;
  }

  /** `fenceIfLost` has begun to stop the present run. A new lease does not save that run. */
  get isFenced(): boolean {
    return this.#isFenced;
  }

  clearFence(): void {
    this.#isFenced = false;
  }

  /** Whether a start must wait. Only a lease that this process got counts: the node may have been fenced since the stored one was given. */
  isAwaited({ id, template }: Task): boolean {
    // A singleton that runs on when cut off needs any lease of this process, even an ended one, or must have been seen running. Either shows
    // that the node was not switched off by a fence.
    const runsOn = template.singleton && template.whenCutOff === "run";
    if (runsOn) return !this.#state.wasSeenRunning && this.#node.startsUntil(id) === 0;
    return needsLease(template) && this.#node.startsUntil(id) <= this.#ports.clock.now();
  }

  /** Whether a run must end. The lease that an earlier agent of this boot has stored counts too. */
  isLost({ template }: Task): boolean {
    return needsLease(template) && this.#node.leaseUntil() <= this.#ports.clock.now();
  }

  /** Stops a singleton that has lost its lease. The fence runs outside the steps, which may be waiting for a disk or for a long grace period. */
  fenceIfLost(): void {
    const { record, isClosed } = this.#state;
    const { task } = record;
    if (task === null || isClosed || this.#isFenced) return;
    if (isLaunched(record) && this.isLost(task)) this.#fence(task).catch(this.#onFailedFence);
  }

  /** Stops the task for any cause, with as much of its grace period as the lease allows. Resolves when nothing of it runs. */
  async stopInTime(task: Task): Promise<void> {
    const runtime = await this.#ports.runtimeOf(task);
    // The mark keeps the deadman from signalling the run a second time, and tells the next agent why the run ended.
    if (this.isLost(task)) this.#ports.deadman?.markEnded(task);
    await runtime.stop(task, this.#graceMs(task));
  }

  async #fence(task: Task): Promise<void> {
    const runtime = await this.#ports.runtimeOf(task);
    const observation = await runtime.observe(task);
    // A run that has ended by itself keeps its result. And during the awaits another wake may have fenced the run, or a lease may have come.
    if (observation.state !== "running" || this.#isFenced || !this.isLost(task)) return;
    this.#isFenced = true;
    await this.stopInTime(task);
  }

  /** Without the lease, the kill comes at most `killAfterMs` after the lease's end. The cluster counts on that when it starts the task elsewhere. */
  #graceMs(task: Task): number {
    const { graceMs } = task.template.stop;
    if (!this.isLost(task)) return graceMs;
    const untilKillMs = this.#node.leaseUntil() + killAfterMs - this.#ports.clock.now();
    return Math.max(0, Math.min(graceMs, untilKillMs));
  }
}
