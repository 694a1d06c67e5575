/** Holds a start back while a service that the task uses has no healthy instance. `awaitedService` limits how long that may last. */
import { waitsForService } from "@aether/core/internal/workloads/placement/awaited-service";
import type { Task } from "../../runtime/runtime.ts";
import type { TaskContext } from "../task-context.ts";
import type { TaskHook } from "./hook.ts";

const pollMs = 1_000;

export class UsedServicesHook implements TaskHook {
  readonly #context: TaskContext;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  mayStart(task: Task): boolean {
    const { ports, state, wakeAfter } = this.#context;
    const service = ports.resources.awaitedService?.(task);
    if (service === undefined) {
      if (state.record.report.message.startsWith(waitsForService)) state.report({ message: "" });
      return true;
    }
    state.report({ message: waitsForService + service });
    wakeAfter(pollMs);
    return false;
  }
}
