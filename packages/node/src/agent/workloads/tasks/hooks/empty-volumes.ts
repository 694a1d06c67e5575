/** Tells the members whether the task's watched volumes hold only their image's files (docs/internals/storage.md). */
import { isDeepStrictEqual } from "node:util";
import type { VolumeContent } from "@aether/core/internal/workloads/placement/report";
import type { Task } from "../../runtime/runtime.ts";
import type { TaskContext } from "../task-context.ts";
import type { TaskHook } from "./hook.ts";

const pollMs = 5_000;
/** A program that has just started may not have written its data yet. */
const settleMs = 60_000;

export class EmptyVolumesHook implements TaskHook {
  readonly #context: TaskContext;
  #cancelPoll: (() => void) | undefined;

  constructor(context: TaskContext) {
    this.#context = context;
    // The program may have written while no agent watched. The check at its exit stands, since nothing has run after that.
    if (context.state.record.stage !== "idle") this.#forgetEmpty();
  }

  mayStart(): boolean {
    this.#forgetEmpty();
    return true;
  }

  /** The checks have a timer of their own, so they go on while another hook has a step, and while the task stops. */
  whileRunning(task: Task): undefined {
    if (this.#cancelPoll === undefined && this.#listWatched(task).length > 0)
      this.#pollLater(task, this.#context.ports.clock.now() + settleMs);
  }

  /** Some programs save their data only when they stop. The members take no receipt after a final one, so that must tell. */
  beforeExitReport(task: Task): Promise<void> | undefined {
    this.close();
    return this.#listWatched(task).length === 0 ? undefined : this.#check(task).then((found) => this.#note(found));
  }

  close(): void {
    this.#cancelPoll?.();
    this.#cancelPoll = undefined;
  }

  #pollLater(task: Task, settlesAt: number): void {
    const { ports } = this.#context;
    const poll = async (): Promise<void> => {
      const isSettled = ports.clock.now() >= settlesAt;
      const found = await this.#check(task);
      // The run has ended meanwhile, and its last check is newer.
      if (this.#cancelPoll !== cancel) return;
      this.#note(found.filter(({ isEmpty }) => isSettled || !isEmpty));
      if (found.some(({ isEmpty }) => isEmpty)) this.#pollLater(task, settlesAt);
    };
    const cancel = ports.clock.after(pollMs, () => void poll());
    this.#cancelPoll = cancel;
  }

  #listWatched(task: Task) {
    return this.#context.ports.resources.listWatchedVolumes?.(task) ?? [];
  }

  /** A volume that has had data is not checked again. */
  #check(task: Task): Promise<readonly VolumeContent[]> {
    const { volumeContents = [] } = this.#context.state.record;
    const checks = this.#listWatched(task).map(async ({ volume, holdsOnlyImageFiles }) => {
      const hasHadData = volumeContents.some((each) => each.volume === volume && !each.isEmpty);
      return { volume, isEmpty: !hasHadData && (await holdsOnlyImageFiles()) };
    });
    return Promise.all(checks);
  }

  #forgetEmpty(): void {
    const { state } = this.#context;
    const { volumeContents } = state.record;
    if (volumeContents !== undefined) state.remember({ volumeContents: volumeContents.filter(({ isEmpty }) => !isEmpty) });
  }

  #note(volumeContents: readonly VolumeContent[]): void {
    const { ports, state } = this.#context;
    if (isDeepStrictEqual(volumeContents, state.record.volumeContents ?? [])) return;
    state.remember({ volumeContents });
    ports.onChange();
  }
}
