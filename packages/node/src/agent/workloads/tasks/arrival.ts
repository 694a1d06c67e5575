/**
 * A task whose guest comes by a live migration (docs/internals/workloads/migration-nodes.md).
 * Invariant: its guest runs only when the view has the placement itself, which the committing entry makes. Until then the task reaches no
 * final phase by itself, whatever becomes of its QEMU: the commit may be on its way.
 */
import { hasCheck } from "@aether/core/internal/workloads/spec/checks";
import type { NodeAssignment, Task } from "../runtime/runtime.ts";
import type { TaskRecord, WorkPorts } from "./ports.ts";
import type { Wanted } from "./supervision.ts";

export const isOutgoing = (wanted: Wanted): boolean => typeof wanted !== "string" && wanted.isOutgoing === true;

/** While a guest is being sent, its source starts no other. */
export const isStartable = (wanted: Wanted): boolean => typeof wanted !== "string" && !isOutgoing(wanted);

/** With the epoch of the commit. */
export const arrivedTask = ({ incoming: _incoming, ...task }: Task, { generation, index, arrival }: NodeAssignment): Task => ({
  ...task,
  generation,
  index,
  ...(arrival && { arrival }),
});

/** One step for a launched task with `incoming`. Resolves with the changes to its record, or with null while it must wait. */
export async function superviseIncoming(
  ports: WorkPorts,
  { report }: TaskRecord,
  task: Task,
  wanted: Wanted,
  hasLease: () => boolean,
): Promise<Partial<TaskRecord> | null> {
  if (wanted === "as-is") return null;
  const runtime = await ports.runtimeOf(task);
  if (typeof wanted === "string")
    return runtime.stop(task, task.template.stop.graceMs).then(() => ({ stage: "idle", cause: null }));
  if (wanted.incoming !== undefined) {
    // The migration waits for the launch.
    ports.onChange();
    return null;
  }
  // The disks are whole, so the guest boots from them, as after a power cut.
  if ((await runtime.observe(task)).state !== "running") return { stage: "idle", cause: null };
  if (!hasLease()) return null;
  // The guest stands still until here, so all else comes afterwards.
  await runtime.resume?.(task);
  const arrived = arrivedTask(task, wanted);
  const now = ports.clock.now();
  await ports.resources.claimVolumes?.(arrived);
  if (wanted.arrival?.wasReady !== true) return { task: arrived, startAt: now };
  return {
    task: arrived,
    startAt: now,
    readyAt: now,
    report: { ...report, ...(hasCheck(task.template) && { health: "healthy" }) },
  };
}
