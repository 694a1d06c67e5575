/**
 * Takes up a new wording of the task's template (docs/internals/workloads.md). It gives the same texts, so the run goes on.
 * The next start must have it all the same, because only the new wording follows a change of its secrets.
 */
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { hasSameTextPlaces, hasSameWording, withWording } from "@aether/core/internal/workloads/spec/wording";
import type { Task } from "../../runtime/runtime.ts";
import { SecretWait } from "../secret-wait.ts";
import type { TaskContext } from "../task-context.ts";
import type { Consent, Step, TaskHook } from "./hook.ts";

export class WordingHook implements TaskHook {
  readonly #context: TaskContext;
  readonly #wait: SecretWait;

  constructor(context: TaskContext) {
    this.#context = context;
    this.#wait = new SecretWait(context.ports, (_why, retryInMs) => context.wakeAfter(retryInMs));
  }

  whileDown(assignment: Assignment): Step | undefined {
    const { state } = this.#context;
    const task = state.record.task && reword(state.record.task, assignment);
    return task == null ? undefined : () => state.save({ task });
  }

  whileRunning(running: Task, assignment: Assignment): Step | undefined {
    const task = reword(running, assignment);
    return task && (() => this.#adopt(task));
  }

  /** The restart may be meant to bring a secret that only the new wording names. The run goes on until the task has that wording. */
  mayRestart(running: Task): Consent {
    const wanted = this.#context.state.wanted();
    const task = typeof wanted === "string" ? undefined : reword(running, wanted);
    return task === undefined || this.#adopt(task).then(() => false);
  }

  /** The secrets are fetched first: checks and hooks read them from the task's copy, and so does a start while the members are away. */
  async #adopt(task: Task): Promise<void> {
    if (await this.#wait.has(task, "newest")) await this.#context.state.save({ task });
  }
}

/** Undefined if the task has the wording of its assignment. */
function reword(task: Task, { template }: Assignment): Task | undefined {
  if (hasSameWording(task.template, template) || !hasSameTextPlaces(task.template, template)) return undefined;
  return { ...task, template: withWording(task.template, template) };
}
