/**
 * Copies the last writes of a database into its repository before an ordered stop. A slow store holds the stop up for seconds only. After a
 * failed start it takes the copy out of the next one's way.
 */
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import type { Task } from "../../runtime/runtime.ts";
import type { StopCause } from "../ports.ts";
import { isOrdered } from "../stop-cause.ts";
import type { TaskContext } from "../task-context.ts";
import type { TaskHook } from "./hook.ts";

export class DatabaseLogHook implements TaskHook {
  readonly #context: TaskContext;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  beforeStop(task: Task, cause: StopCause, mustGiveUp: () => boolean): Promise<void> | undefined {
    return isOrdered(cause) && !mustGiveUp() ? this.#context.ports.flushLogs?.(task) : undefined;
  }

  beforeExitReport(task: Task, _exit: Exit, cause: StopCause | null): Promise<void> | undefined {
    return cause === null ? this.#context.ports.unblockDatabases?.(task) : undefined;
  }
}
