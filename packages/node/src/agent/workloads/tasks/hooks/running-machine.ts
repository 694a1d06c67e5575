/**
 * What a virtual machine needs while its guest runs (docs/internals/workloads.md): it takes the changes that need no restart,
 * and it goes on after a full disk. This hook also records each cut of its power.
 */
import { isDeepStrictEqual } from "node:util";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import { withLiveChanges } from "@aether/core/internal/workloads/spec/live-change";
import type { NodeAssignment, Task } from "../../runtime/runtime.ts";
import type { StopCause } from "../ports.ts";
import { reasonOf } from "../record.ts";
import type { TaskContext } from "../task-context.ts";
import type { Step, TaskHook } from "./hook.ts";

const pollMs = 2_000;
const growthFault = "its disks have not grown yet";

export class RunningMachineHook implements TaskHook {
  readonly #context: TaskContext;
  #isPollDue = true;
  /** QEMU has the sizes of the task's volumes. A new run may not: its disks can have been prepared with earlier ones. */
  #areDisksGrown = false;
  /** The start of the last run whose cut of power was counted, or whose end is no cut. */
  #countedStart: number | undefined;
  #cancelTimer: (() => void) | undefined;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  whileRunning(task: Task, wanted: NodeAssignment): Step | undefined {
    if (task.template.vm?.engine !== "qemu") return undefined;
    const template = withLiveChanges(task.template, wanted.template);
    if (!isDeepStrictEqual(template, task.template)) return () => this.#takeChanges({ ...task, template });
    // A guest that is being sent must stay as it is: it may run on the target already.
    return this.#isPollDue && wanted.isOutgoing !== true ? () => this.#poll(task) : undefined;
  }

  beforeStop(task: Task, cause: StopCause): Promise<void> | undefined {
    return task.template.vm?.engine === "qemu" && cause.why === "ordered" ? this.#excuseSentGuest(task) : undefined;
  }

  beforeExitReport(task: Task, exit: Exit, cause: StopCause | null): undefined {
    const { state } = this.#context;
    const { isPaused, powerCuts } = state.record.report;
    this.#areDisksGrown = false;
    if (isPaused === true) state.report({ isPaused: false });
    const wasKilled = task.template.vm !== undefined && cause !== null && exit.signal === "SIGKILL" && !exit.oom;
    // The step is repeated if the exit cannot be saved, and must then not count the cut again.
    if (!wasKilled || this.#countedStart === state.record.startAt) return undefined;
    this.#countedStart = state.record.startAt;
    const why = this.#explainPowerCut(task);
    this.#context.ports.log.warn("power-cut", { task: task.id, why });
    state.report({ powerCuts: { count: (powerCuts?.count ?? 0) + 1, why } });
    return undefined;
  }

  close(): void {
    this.#cancelTimer?.();
  }

  /** The source of a live migration kills its QEMU, but the guest runs on at the target. */
  async #excuseSentGuest(task: Task): Promise<void> {
    const { ports, state } = this.#context;
    const runtime = await ports.runtimeOf(task);
    if ((await runtime.isPausedForMigration?.(task)) === true) this.#countedStart = state.record.startAt;
  }

  #explainPowerCut(task: Task): string {
    const { lease, ports } = this.#context;
    if (lease.isFenced || ports.deadman?.hasEnded(task) === true)
      return "its node's lease ran out before the guest had shut down";
    return `the guest had not shut down within its grace of ${spanText(task.template.stop.graceMs)}`;
  }

  async #takeChanges(task: Task): Promise<void> {
    await this.#context.state.save({ task });
    this.#areDisksGrown = false;
    this.#isPollDue = true;
  }

  async #poll(task: Task): Promise<void> {
    const { ports, state, wake } = this.#context;
    const runtime = await ports.runtimeOf(task);
    this.#isPollDue = false;
    state.isStepDue = true;
    if (runtime.retryFullDisks === undefined) return;
    // A monitor that is busy says nothing about the guest.
    await runtime.retryFullDisks(task).then(
      (fullDisks) => this.#reportFullDisks(fullDisks),
      () => undefined,
    );
    if (!this.#areDisksGrown) await this.#growDisks(task);
    this.#cancelTimer?.();
    if (state.isClosed) return;
    this.#cancelTimer = ports.clock.after(pollMs, () => {
      this.#isPollDue = true;
      wake();
    });
  }

  #reportFullDisks(fullDisks: readonly string[]): void {
    const { state } = this.#context;
    const message = `it is paused, because the storage of ${fullDisks[0]} is full; it goes on when there is room`;
    if (fullDisks.length > 0) state.report({ isPaused: true, message });
    else if (state.record.report.isPaused === true) state.report({ isPaused: false, message: "" });
  }

  /** QEMU refuses while a job copies a disk, so a failure is tried again at the next poll. */
  async #growDisks(task: Task): Promise<void> {
    const { ports, state } = this.#context;
    const { isPaused, message } = state.record.report;
    try {
      await (await ports.runtimeOf(task)).growDisks?.(task, async () => ports.resources.claimVolumes?.(task));
    } catch (error) {
      // The check of a new run nearly always finds nothing to do, so its failure is no news.
      if (isPaused !== true && state.record.disksGrownTo !== undefined)
        state.report({ message: `${growthFault}: ${reasonOf(error)}` });
      return;
    }
    this.#areDisksGrown = true;
    if (message.startsWith(growthFault)) state.report({ message: "" });
    const disksGrownTo = task.template.volumes.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    if (disksGrownTo === state.record.disksGrownTo) return;
    state.remember({ disksGrownTo });
    ports.onChange();
  }
}
