/** What the parts and hooks of one task's runner work with. */
import type { WorkPorts } from "./ports.ts";
import type { Supervision } from "./supervision.ts";
import type { TaskLease } from "./task-lease.ts";
import type { TaskState } from "./task-state.ts";

export interface TaskContext {
  readonly ports: WorkPorts;
  readonly node: Supervision;
  readonly state: TaskState;
  readonly lease: TaskLease;
  /** Makes a step due. */
  readonly wake: () => void;
  /** Makes a step due later. The task has one such timer, so a call replaces the one before. */
  readonly wakeAfter: (ms: number) => void;
}
