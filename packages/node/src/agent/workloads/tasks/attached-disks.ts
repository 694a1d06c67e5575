/**
 * Makes the attached volumes of a task those of its assignment (docs/internals/storage/attachments.md).
 * Invariant: the stored task lists every disk that its machine may have open. A disk is stored before it is opened, and leaves the task
 * only when it is closed. Only a disk that the task lacks is reported as unplugged.
 */
import { isDeepStrictEqual } from "node:util";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { DiskReport, PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { isPlugged, isSamePlace, withStorage } from "@aether/core/internal/workloads/spec/storage";
import type { Task } from "../runtime/runtime.ts";
import type { TaskRecord, WorkPorts } from "./ports.ts";
import { reasonOf } from "./record.ts";
import type { Supervision } from "./supervision.ts";

interface Runner {
  readonly record: TaskRecord;
  wake(): void;
}
type Save = (changes: Partial<TaskRecord>, reported?: Partial<PlacementReport>) => Promise<void>;

/** A guest can eject a disk by itself, or obey a request that was taken back. */
const againMs = { waiting: 2_000, plugged: 30_000 };

const pluggedIn = ({ template }: Assignment) => template.volumes.filter(isPlugged);
type Entry = ReturnType<typeof pluggedIn>[number];

export class AttachedDisks {
  readonly #ports: WorkPorts;
  readonly #node: Supervision;
  readonly #runner: Runner;
  readonly #save: Save;
  /** What the last pass was for, until the next is due. */
  #done: string | undefined;
  #cancelTimer: (() => void) | undefined;

  constructor(ports: WorkPorts, node: Supervision, runner: Runner, save: Save) {
    this.#ports = ports;
    this.#node = node;
    this.#runner = runner;
    this.#save = save;
  }

  /** Whether `follow` or `followWhileDown` has anything to do. */
  isDue(task: Task, wanted: Assignment): boolean {
    const { disks = [] } = this.#runner.record.report;
    const hasAny = [disks, pluggedIn(task), pluggedIn(wanted), wanted.unplugs ?? []].some((list) => list.length > 0);
    return reboundTask(task, wanted) !== undefined || (hasAny && this.#done !== this.#keyOf(wanted));
  }

  /** Its next start opens the disks. */
  async followWhileDown(task: Task, wanted: Assignment): Promise<void> {
    const next = withEntries(reboundTask(task, wanted) ?? task, pluggedIn(wanted));
    await this.#save({ task: next }, { disks: listReleased(next, wanted) });
    this.#done = this.#keyOf(wanted);
  }

  async follow(before: Task, wanted: Assignment): Promise<void> {
    const rebound = reboundTask(before, wanted);
    if (rebound !== undefined)
      return this.#save({
        task: { ...rebound, volumes: (await this.#ports.resources.claimVolumes?.(rebound)) ?? rebound.volumes },
      });
    const current = (): Task => this.#runner.record.task ?? before;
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
    if (!isDeepStrictEqual(disks, this.#runner.record.report.disks)) await this.#save({}, { disks });
    this.#done = this.#keyOf(wanted);
    this.close();
    this.#cancelTimer = this.#ports.clock.after(
      againMs[disks.some(({ state }) => state === "waiting") ? "waiting" : "plugged"],
      () => {
        this.#done = undefined;
        this.#runner.wake();
      },
    );
    this.#runner.wake();
  }

  close(): void {
    this.#cancelTimer?.();
  }

  async #unplug(task: Task, volume: string, force: boolean): Promise<void> {
    await (await this.#ports.runtimeOf(task)).unplug?.(task, volume, force);
    await this.#save({
      task: withEntries(
        task,
        pluggedIn(task).filter((entry) => entry.volume !== volume),
      ),
    });
    this.#node.onReleased();
  }

  async #plug(task: Task, entry: Entry): Promise<DiskReport> {
    const { volume, plug } = entry;
    const plugged = { volume, index: plug.index, state: "plugged" } as const;
    const wasPlugged =
      pluggedIn(task).some((each) => isDeepStrictEqual(each.plug, plug)) &&
      this.#runner.record.report.disks?.some((each) => isDeepStrictEqual(each, plugged)) === true;
    try {
      const claimed = wasPlugged ? task : await this.#claim(task, entry);
      await (await this.#ports.runtimeOf(task)).plug?.(claimed, volume);
      return plugged;
    } catch (error) {
      // A monitor that is busy says nothing about the disk.
      return wasPlugged ? plugged : waiting(volume, plug.index, error);
    }
  }

  async #claim(task: Task, entry: Entry): Promise<Task> {
    const alone = { ...task, template: { ...task.template, volumes: [entry] } };
    const inTheWay = pluggedIn(task).some(({ volume, plug }) => (volume === entry.volume) !== (plug.slot === entry.plug.slot));
    if (inTheWay || this.#node.isBlocked(task.id, alone))
      throw new Error("an earlier machine or disk has not let go of its place");
    const volumes = { ...task.volumes, ...(await this.#ports.resources.claimVolumes?.(alone)) };
    const claimed = withEntries({ ...task, volumes }, [
      ...pluggedIn(task).filter(({ volume }) => volume !== entry.volume),
      entry,
    ]);
    if (!isDeepStrictEqual(claimed, task)) await this.#save({ task: claimed });
    return claimed;
  }

  #keyOf(wanted: Assignment): string {
    const { stage, startAt } = this.#runner.record;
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
