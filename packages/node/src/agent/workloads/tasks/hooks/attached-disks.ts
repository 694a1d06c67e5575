/**
 * Makes the attached volumes of a task those of its assignment (docs/internals/storage.md).
 * Invariant: the stored task lists every disk that its machine may have open. A disk is stored before it is opened, and leaves the task
 * only when it is closed. Only a disk that the task lacks is reported as unplugged.
 */
import { isDeepStrictEqual } from "node:util";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { DiskReport } from "@aether/core/internal/workloads/placement/report";
import { isPlugged, isSamePlace, withStorage } from "@aether/core/internal/workloads/spec/storage";
import type { Task } from "../../runtime/runtime.ts";
import { reasonOf } from "../record.ts";
import type { TaskContext } from "../task-context.ts";
import type { Step, TaskHook } from "./hook.ts";

/** A guest can eject a disk by itself, or obey a request that was taken back. */
const againMs = { waiting: 2_000, plugged: 30_000 };

const pluggedIn = ({ template }: Assignment) => template.volumes.filter(isPlugged);
type Entry = ReturnType<typeof pluggedIn>[number];

export class AttachedDisksHook implements TaskHook {
  readonly #context: TaskContext;
  /** What the last pass was for, until the next is due. */
  #done: string | undefined;
  #cancelTimer: (() => void) | undefined;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  whileDown(assignment: Assignment): Step | undefined {
    const { task } = this.#context.state.record;
    if (task === null || !this.#isDue(task, assignment)) return undefined;
    return () => this.#followWhileDown(task, assignment);
  }

  whileRunning(task: Task, assignment: Assignment): Step | undefined {
    if (!this.#isDue(task, assignment)) return undefined;
    return () => this.#follow(task, assignment);
  }

  close(): void {
    this.#cancelTimer?.();
  }

  /** A pass is due if a volume has moved to other storage, or if the task has to do with attached disks and the last pass is out of date. */
  #isDue(task: Task, wanted: Assignment): boolean {
    const { disks = [] } = this.#context.state.record.report;
    const hasAny = [disks, pluggedIn(task), pluggedIn(wanted), wanted.unplugs ?? []].some((list) => list.length > 0);
    return reboundTask(task, wanted) !== undefined || (hasAny && this.#done !== this.#keyOf(wanted));
  }

  /** Only the record changes. The next start opens the disks. */
  async #followWhileDown(task: Task, wanted: Assignment): Promise<void> {
    const next = withEntries(reboundTask(task, wanted) ?? task, pluggedIn(wanted));
    await this.#context.state.save({ task: next }, { disks: listReleased(next, wanted) });
    this.#done = this.#keyOf(wanted);
  }

  async #follow(before: Task, wanted: Assignment): Promise<void> {
    const rebound = reboundTask(before, wanted);
    if (rebound !== undefined)
      return this.#context.state.save({
        task: { ...rebound, volumes: (await this.#context.ports.resources.claimVolumes?.(rebound)) ?? rebound.volumes },
      });
    const current = (): Task => this.#context.state.record.task ?? before;
    const isWanted = ({ volume, plug }: Entry): boolean =>
      pluggedIn(wanted).some((each) => each.volume === volume && each.plug.slot === plug.slot);
    const disks: DiskReport[] = [];
    for (const { volume } of pluggedIn(before).filter((entry) => !isWanted(entry))) {
      // After a recovery there may be no order.
      const { index = 0, force = false } = wanted.unplugs?.find((each) => each.volume === volume) ?? {};
      await this.#unplug(current(), volume, force).catch((error: unknown) => disks.push(waiting(volume, index, error)));
    }
    for (const entry of pluggedIn(wanted)) disks.push(await this.#plug(current(), entry));
    disks.push(...listReleased(current(), wanted));
    if (!isDeepStrictEqual(disks, this.#context.state.record.report.disks)) await this.#context.state.save({}, { disks });
    this.#done = this.#keyOf(wanted);
    this.#cancelTimer?.();
    this.#cancelTimer = this.#context.ports.clock.after(
      againMs[disks.some(({ state }) => state === "waiting") ? "waiting" : "plugged"],
      () => {
        this.#done = undefined;
        this.#context.wake();
      },
    );
    this.#context.wake();
  }

  async #unplug(task: Task, volume: string, force: boolean): Promise<void> {
    await (await this.#context.ports.runtimeOf(task)).unplug?.(task, volume, force);
    await this.#context.state.save({
      task: withEntries(
        task,
        pluggedIn(task).filter((entry) => entry.volume !== volume),
      ),
    });
    this.#context.node.onReleased();
  }

  async #plug(task: Task, entry: Entry): Promise<DiskReport> {
    const { volume, plug } = entry;
    const plugged = { volume, index: plug.index, state: "plugged" } as const;
    const wasPlugged =
      pluggedIn(task).some((each) => isDeepStrictEqual(each.plug, plug)) &&
      this.#context.state.record.report.disks?.some((each) => isDeepStrictEqual(each, plugged)) === true;
    try {
      const claimed = wasPlugged ? task : await this.#claim(task, entry);
      await (await this.#context.ports.runtimeOf(task)).plug?.(claimed, volume);
      return plugged;
    } catch (error) {
      // A monitor that is busy says nothing about the disk.
      return wasPlugged ? plugged : waiting(volume, plug.index, error);
    }
  }

  async #claim(task: Task, entry: Entry): Promise<Task> {
    const alone = { ...task, template: { ...task.template, volumes: [entry] } };
    const inTheWay = pluggedIn(task).some(({ volume, plug }) => (volume === entry.volume) !== (plug.slot === entry.plug.slot));
    if (inTheWay || this.#context.node.isBlocked(task.id, alone))
      throw new Error("an earlier machine or disk has not let go of its place");
    const volumes = { ...task.volumes, ...(await this.#context.ports.resources.claimVolumes?.(alone)) };
    const claimed = withEntries({ ...task, volumes }, [
      ...pluggedIn(task).filter(({ volume }) => volume !== entry.volume),
      entry,
    ]);
    if (!isDeepStrictEqual(claimed, task)) await this.#context.state.save({ task: claimed });
    return claimed;
  }

  #keyOf(wanted: Assignment): string {
    const { stage, startAt } = this.#context.state.record;
    return JSON.stringify([pluggedIn(wanted), wanted.unplugs, stage, startAt]);
  }
}

/** The task with the storage that the view gives its volumes, if a mirror has taken one to another driver. */
function reboundTask(task: Task, { template }: Assignment): Task | undefined {
  const volumes = task.template.volumes.map((entry) => {
    const wanted = template.volumes.find(({ name }) => name === entry.name);
    return wanted === undefined || isSamePlace(wanted, entry) ? entry : withStorage(entry, wanted);
  });
  const isSame = volumes.every((entry, at) => entry === task.template.volumes[at]);
  return isSame ? undefined : { ...task, template: { ...task.template, volumes } };
}

function withEntries(task: Task, plugged: readonly Entry[]): Task {
  const entries = [...task.template.volumes.filter((entry) => !isPlugged(entry)), ...plugged];
  const volumes = Object.entries(task.volumes).filter(([name]) => entries.some((entry) => entry.name === name));
  return { ...task, template: { ...task.template, volumes: entries }, volumes: Object.fromEntries(volumes) };
}

const listReleased = (task: Task, { unplugs = [] }: Assignment): DiskReport[] =>
  unplugs.flatMap(({ volume, index }) =>
    pluggedIn(task).some((entry) => entry.volume === volume) ? [] : { volume, index, state: "unplugged" },
  );

const waiting = (volume: string, index: number, error: unknown): DiskReport => ({
  volume,
  index,
  state: "waiting",
  why: reasonOf(error).slice(0, 200).toWellFormed(),
});
