/** Notes how a task's log ends when the task fails. The receipts carry the lines to the members (docs/internals/workloads.md). */
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import type { Task } from "../../runtime/runtime.ts";
import type { StopCause } from "../ports.ts";
import { isOrdered } from "../stop-cause.ts";
import type { TaskContext } from "../task-context.ts";
import type { TaskHook } from "./hook.ts";

export class LastLinesHook implements TaskHook {
  readonly #context: TaskContext;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  /** The lines are read before the signal, because what a program prints while it shuts down would push the cause out. */
  beforeStop(task: Task, cause: StopCause): Promise<void> | undefined {
    const { health } = this.#context.state.record.report;
    // A release that never becomes ready does not crash: the rollback stops it.
    const isUnready = health === "unknown" || health === "unhealthy";
    return cause.why === "unhealthy" || (isOrdered(cause) && isUnready) ? this.#note(task) : undefined;
  }

  /** The members take no receipt after a final one, so the lines must be in that. */
  beforeExitReport(task: Task, { code }: Exit, cause: StopCause | null): Promise<void> | undefined {
    const hasSucceeded = task.type === "job" && code === 0;
    return cause === null && !hasSucceeded ? this.#note(task) : undefined;
  }

  #note(task: Task): Promise<void> | undefined {
    const { ports, state } = this.#context;
    const keep = (lastLines: readonly string[]): void => {
      state.remember({ lastLines });
      ports.onChange();
    };
    // Without the values of its secrets nothing can be masked, so no line leaves the node.
    return ports.resources.lastLinesOf?.(task).then(keep, () => keep([]));
  }
}
