/**
 * Decides what waits for a task's secrets while their source is away (docs/internals/workloads.md), and gives changed secrets to a task
 * that runs. A start makes do with the values that the task had last. An ordered restart and a reload wait for the newest values, because they are
 * meant to bring those. A wait costs the task no restart.
 */
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { Task } from "../../runtime/runtime.ts";
import type { TaskRecord } from "../ports.ts";
import { SecretWait } from "../secret-wait.ts";
import type { TaskContext } from "../task-context.ts";
import type { Consent, Step, TaskHook } from "./hook.ts";

type SecretsChange = NonNullable<Assignment["secretsChanged"]>;

export class SecretsHook implements TaskHook {
  readonly #context: TaskContext;
  readonly #wait: SecretWait;

  constructor(context: TaskContext) {
    this.#context = context;
    this.#wait = new SecretWait(context.ports, (why, retryInMs) => {
      context.state.report({ message: `it waits for its secrets: ${why}` });
      context.wakeAfter(retryInMs);
    });
  }

  mayStart(task: Task): Consent {
    if (this.#context.ports.secrets === undefined) return true;
    return this.#wait.has(task, "any");
  }

  mayRestart(task: Task): Consent {
    if (this.#context.ports.secrets === undefined) return true;
    return this.#wait.has(task, "newest");
  }

  whileRunning(task: Task, { secretsChanged }: Assignment): Step | undefined {
    const { secretsAt, readyAt } = this.#context.state.record;
    if (secretsChanged === undefined || secretsChanged.at === secretsAt) return undefined;
    // A program that is not ready may have no handler for the signal yet.
    if (readyAt === null) return undefined;
    return () => this.#reload(task, secretsChanged);
  }

  /** The next run reads its files when it starts, so a signal that was still owed is dropped. */
  onExit(): Partial<TaskRecord> {
    return this.#context.state.record.owesSignal === true ? { owesSignal: false } : {};
  }

  /** Rewrites the task's files, and then signals it. If no file differs and no signal is owed, the change is only noted as carried out. */
  async #reload(task: Task, { at: changedAt, signal }: SecretsChange): Promise<void> {
    const { ports, state } = this.#context;
    const hasNewest = await this.#wait.has(task, "newest");
    if (!hasNewest) return;
    const rewriteFiles = (await ports.secrets?.rewriteOf(task)) ?? null;
    if (rewriteFiles !== null) {
      // The debt is saved first. After a crash the files may be up to date, and only the record then shows that the signal is missing.
      await state.save({ owesSignal: true });
      await rewriteFiles();
    }
    if (state.record.owesSignal === true) {
      const runtime = await ports.runtimeOf(task);
      runtime.signal?.(task, signal);
      ports.log.info("task-signalled", { task: task.id, signal });
    }
    // The message of the checks replaces one about the wait for secrets.
    await state.save({ secretsAt: changedAt, owesSignal: false }, { message: state.run?.checkStatus?.message ?? "" });
  }
}
