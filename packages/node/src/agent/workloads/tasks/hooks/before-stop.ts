/**
 * Runs the hook `before` of `[stop]`. Only an ordered stop or restart waits for it, and goes on whatever comes of it. The lease's fence does
 * not wait at all: it runs outside the steps (task-lease.ts).
 */
import { stopHookTimeoutMs } from "@aether/core/internal/workloads/spec/peers";
import type { Task } from "../../runtime/runtime.ts";
import type { StopCause } from "../ports.ts";
import { isOrdered } from "../stop-cause.ts";
import type { TaskContext } from "../task-context.ts";
import type { TaskHook } from "./hook.ts";

const pollMs = 100;

export class BeforeStopHook implements TaskHook {
  readonly #context: TaskContext;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  beforeStop(task: Task, cause: StopCause, mustGiveUp: () => boolean): Promise<void> | undefined {
    const command = task.template.stop.before;
    return command === undefined || !isOrdered(cause) || mustGiveUp() ? undefined : this.#run(task, command, mustGiveUp);
  }

  async #run(task: Task, command: readonly string[], mustGiveUp: () => boolean): Promise<void> {
    const { ports } = this.#context;
    const over = new AbortController();
    const poll = (): void => {
      if (mustGiveUp()) over.abort();
      else cancelPoll = ports.clock.after(pollMs, poll);
    };
    let cancelPoll = ports.clock.after(pollMs, poll);
    const hook = { name: "before the stop", command, timeoutMs: task.template.stop.hookTimeoutMs ?? stopHookTimeoutMs };
    const fault = await ports.runHook?.(ports.resources.withPeers?.(task, task.slot) ?? task, hook, over.signal);
    cancelPoll();
    if (typeof fault === "string" && !over.signal.aborted) ports.log.warn("stop-hook-failed", { task: task.id, why: fault });
  }
}
