/** Holds a start back while a service that the task uses has no healthy instance. `awaitedService` limits how long that may last. */
import { awaitedServiceOf } from "@aether/core/internal/workloads/placement/causes";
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
    const { ports, node, state, wakeAfter } = this.#context;
    const service = ports.resources.awaitedService?.(task);
    if (service === undefined) {
      if (awaitedServiceOf(state.record.report) !== undefined) state.report({ message: "" });
      return true;
    }
    state.report({
      message: `it waits for a healthy instance of ${service}`,
      ...(node.tagsCauses() && { awaitedService: service }),
    });
    wakeAfter(pollMs);
    return false;
  }
}
