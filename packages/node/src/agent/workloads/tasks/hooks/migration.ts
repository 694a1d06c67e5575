/**
 * A task whose guest leaves or comes by a live migration (docs/internals/workloads.md).
 *
 * While a guest is being sent (`isOutgoing`), its source starts no other, because the next one may run on the target.
 *
 * Invariant on the target (`incoming`): the guest runs only when the view has the placement itself, which the committing entry makes. Until then
 * the task reaches no final phase by itself, whatever becomes of its QEMU: the commit may be on its way.
 */
import { hasCheck } from "@aether/core/internal/workloads/spec/checks";
import type { NodeAssignment, Task } from "../../runtime/runtime.ts";
import type { TaskRecord } from "../ports.ts";
import type { Wanted } from "../supervision.ts";
import type { TaskContext } from "../task-context.ts";
import type { Step, TaskHook } from "./hook.ts";

/** The task is down, and no exit is evaluated: the runner goes on as with a task that is merely prepared. */
const backToIdle: Partial<TaskRecord> = { stage: "idle", cause: null };

export class MigrationHook implements TaskHook {
  readonly #context: TaskContext;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  whileDown(assignment: NodeAssignment): Step | undefined {
    const { state } = this.#context;
    if (assignment.isOutgoing === true) return () => state.report({ message: "it waits for the end of its migration" });
    const { task } = state.record;
    // The migration is committed, but no guest waits here. The task becomes an ordinary one, which boots from its disks.
    if (task?.incoming !== undefined && assignment.incoming === undefined)
      return () => state.save({ task: arrivedTask(task, assignment) });
    return undefined;
  }

  forbidsNewRun(assignment: NodeAssignment): boolean {
    return assignment.isOutgoing === true;
  }

  takeOver(task: Task, wanted: Wanted): Step | undefined {
    if (task.incoming === undefined) return undefined;
    return async () => {
      const changes = await this.#superviseIncoming(task, wanted);
      if (changes !== null) await this.#context.state.save(changes);
    };
  }

  /** One step for a QEMU that was launched to receive a guest. Resolves with the changes to the record, or with null while it must wait. */
  async #superviseIncoming(task: Task, wanted: Wanted): Promise<Partial<TaskRecord> | null> {
    const { ports, state, lease } = this.#context;
    const { report } = state.record;
    if (wanted === "as-is") return null;
    const runtime = await ports.runtimeOf(task);
    if (wanted === "stopped" || wanted === "deleted")
      return runtime.stop(task, task.template.stop.graceMs).then(() => backToIdle);
    if (wanted.incoming !== undefined) {
      // The commit has not come. The migration waits for this launch, and hears of it through `onChange`.
      ports.onChange();
      return null;
    }

    const observation = await runtime.observe(task);
    // QEMU has ended, but the disks are whole. So the guest boots from them, as after a power cut.
    if (observation.state !== "running") return backToIdle;
    if (lease.isAwaited(task)) return null;
    // The guest stands still until it is resumed, so all else comes afterwards.
    await runtime.resume?.(task);
    const arrived = arrivedTask(task, wanted);
    const now = ports.clock.now();
    await ports.resources.claimVolumes?.(arrived);
    if (wanted.arrival?.wasReady !== true) return { task: arrived, startAt: now };
    // A guest that was ready on its source is ready here, without waiting for a check.
    const readyReport = hasCheck(task.template) ? { ...report, health: "healthy" as const } : report;
    return { task: arrived, startAt: now, readyAt: now, report: readyReport };
  }
}

/** The task without `incoming`, and with the epoch of the commit. */
function arrivedTask({ incoming: _incoming, ...task }: Task, { generation, index, arrival }: NodeAssignment): Task {
  return { ...task, generation, index, ...(arrival && { arrival }) };
}
