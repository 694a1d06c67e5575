/** Lets other services finish with an instance before its stop signal. Only an ordered stop or restart waits; any other cause stops it at once. */
import type { Task } from "../../runtime/runtime.ts";
import type { StopCause } from "../ports.ts";
import { isOrdered } from "../stop-cause.ts";
import type { TaskContext } from "../task-context.ts";
import type { TaskHook } from "./hook.ts";

export class DrainHook implements TaskHook {
  readonly #context: TaskContext;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  beforeStop(task: Task, cause: StopCause, mustGiveUp: () => boolean): Promise<void> | undefined {
    if (!isOrdered(cause)) return undefined;
    return this.#context.ports.resources.drain?.(task, mustGiveUp);
  }
}
