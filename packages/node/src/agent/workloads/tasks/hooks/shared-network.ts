/**
 * Starts a side container only in the network of its owner, and restarts it when that network is gone
 * (docs/internals/workloads.md).
 */
import { isDeepStrictEqual } from "node:util";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { writtenName } from "@aether/core/internal/workloads/spec/bindings";
import type { NetworkOwner, Task } from "../../runtime/runtime.ts";
import type { TaskRecord } from "../ports.ts";
import type { TaskContext } from "../task-context.ts";
import type { Consent, Step, TaskHook } from "./hook.ts";

/** Nothing wakes a task when another starts or ends. */
const pollMs = 500;

export class SharedNetworkHook implements TaskHook {
  readonly #context: TaskContext;
  /** The hook has a timer of its own, because a later hook's wait would replace the task's. */
  #cancelPoll: (() => void) | undefined;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  mayStart(task: Task): Consent {
    if (task.template.container?.networkOf === undefined) return true;
    const { node, state, wakeAfter } = this.#context;
    const owner = node.findNetworkOwner?.(task);
    if (owner === undefined) {
      state.report({ message: `it waits for the network of ${ownerNameOf(task)}` });
      wakeAfter(pollMs);
      return false;
    }
    if (isDeepStrictEqual(owner, task.networkOwner)) return true;
    // The next step starts the task that is saved here.
    return state.save({ task: { ...task, networkOwner: owner } }).then(() => false);
  }

  whileRunning(task: Task): Step | undefined {
    if (task.networkOwner === undefined) return undefined;
    const { node, ports, state, wake } = this.#context;
    if (!isDeepStrictEqual(node.findNetworkOwner?.(task), task.networkOwner))
      return () => state.save({ cause: { why: "interrupted", message: `the network of ${ownerNameOf(task)} has ended` } });
    this.close();
    this.#cancelPoll = ports.clock.after(pollMs, wake);
    return undefined;
  }

  /** Side containers keep the namespace alive. With its interface, they would reach the internet past a VPN that has ended. */
  beforeExitReport(task: Task): Promise<void> | undefined {
    if (task.template.container?.sharesNetwork !== true || task.network?.link !== "veth") return undefined;
    // A failure must not hold the exit back, since only the exit stops the side containers.
    return this.#context.ports
      .linksOf?.(task)
      ?.then((links) => links.release(task))
      .catch(() => undefined);
  }

  close(): void {
    this.#cancelPoll?.();
  }
}

/** After a removal another tenant can get the owner's id, so the id alone is not enough. */
export function findNetworkOwner(side: Assignment, runners: Iterable<{ readonly record: TaskRecord }>): NetworkOwner | undefined {
  for (const { record } of runners) {
    const { task, stage, cause, startAt } = record;
    if (task === null || task.workload !== side.template.container?.networkOf || task.tenant !== side.tenant) continue;
    if (task.template.container?.sharesNetwork === true && stage === "launched" && cause === null)
      return { id: task.id, folder: task.folder, startAt };
  }
  return undefined;
}

const ownerNameOf = ({ template }: Task): string => writtenName(template, "uses", template.container?.networkOf ?? "");
