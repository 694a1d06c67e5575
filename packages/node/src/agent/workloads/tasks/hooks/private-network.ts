/**
 * Holds a start back until the task has its private address, and joins a task that already runs to the network, without a restart
 * (docs/internals/network.md).
 */
import type { Task } from "../../runtime/runtime.ts";
import type { TaskLinks } from "../ports.ts";
import type { TaskContext } from "../task-context.ts";
import type { Consent, Step, TaskHook } from "./hook.ts";

const pollMs = 1_000;
const retryMs = 5_000;
/** An address usually comes one entry after its placement. Each report is an entry too, so a short wait is not reported. */
const quietWaitMs = 2_000;
/** While the cluster only counts, a task that has waited so long starts without an address, and gets it later. */
const optionalWaitMsMax = 10_000;

export class AddressWaitHook implements TaskHook {
  readonly #context: TaskContext;
  #waitingSince: number | undefined;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  mayStart(task: Task): Consent {
    return this.#context.ports.linksOf?.(task)?.then((links) => this.#hasWaited(task, links)) ?? true;
  }

  async #hasWaited(task: Task, links: TaskLinks): Promise<boolean> {
    const { ports, state, wakeAfter } = this.#context;
    const wait = await links.findWait(task);
    this.#waitingSince ??= ports.clock.now();
    const waitedMs = ports.clock.now() - this.#waitingSince;
    if (wait === undefined || (wait.isOptional && waitedMs >= optionalWaitMsMax)) {
      this.#waitingSince = undefined;
      return true;
    }
    if (waitedMs >= quietWaitMs) state.report({ message: wait.message });
    wakeAfter(pollMs);
    return false;
  }
}

export class RunningLinkHook implements TaskHook {
  readonly #context: TaskContext;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  whileRunning(task: Task): Step | undefined {
    const links = this.#context.ports.linksOf?.(task);
    return links && (async () => this.#review(task, await links));
  }

  beforeExitReport(task: Task): Promise<void> | undefined {
    // A failure must not hold the exit back. The node reports it, and its next update takes the change.
    return this.#context.ports
      .linksOf?.(task)
      ?.then((links) => links.forgetIdentity(task))
      .catch(() => undefined);
  }

  async #review(task: Task, links: TaskLinks): Promise<void> {
    const { state, wakeAfter } = this.#context;
    // The node reports a network that fails. The task itself runs on, and keeps its message.
    const reviewed = await links.review(task).catch(() => undefined);
    if (reviewed === undefined) return wakeAfter(retryMs);
    if (reviewed === "needs-restart")
      return state.save({ cause: { why: "interrupted", message: "the cluster has given it another private address" } });
    if (reviewed !== task) await state.save({ task: reviewed });
  }
}
