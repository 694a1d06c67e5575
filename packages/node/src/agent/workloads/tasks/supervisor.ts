/** Makes the placements and volume orders of a view real. It does no I/O of its own. */
import { levelSupports } from "@aether/core/internal/kernel/features";
import type { Assignment, PlacementView } from "@aether/core/internal/workloads/placement/assignment";
import type { PlacementReport, VolumePaths } from "@aether/core/internal/workloads/placement/report";
import { successorsInView } from "@aether/core/internal/workloads/successor/view-key";
import { isFinal } from "@aether/core/internal/workloads/placement/transitions";
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { hasCheck } from "@aether/core/internal/workloads/spec/checks";
import { needsLease } from "@aether/core/internal/workloads/spec/lease";
import { isStandalone } from "@aether/core/internal/workloads/spec/storage";
import { placementsInView } from "@aether/core/internal/workloads/placement/view-key";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import { pause } from "@aether/system/internal/wait";
import type { Orders, Work } from "../../ports.ts";
import type { Task } from "../runtime/runtime.ts";
import type { StopCause, StoredWork, TaskRecord, WorkPorts } from "./ports.ts";
import { Loads } from "./loads.ts";
import { isLaunched, newRecord, reasonOf } from "./record.ts";
import { Slots } from "./slots.ts";
import type { Supervision, Wanted } from "./supervision.ts";
import { retryMs, TaskRunner } from "./task-runner.ts";
import { loadOrdersOf, placementsOf, volumeIdsOf, volumesOf } from "./view.ts";
import { reportLink } from "../runtime/own-interface.ts";
import { findNetworkOwner } from "./hooks/shared-network.ts";
import { ownFilesOf } from "@aether/core/internal/workloads/spec/scratch-root";

export const preparationsMax = 4;
export const startsMax = 8;

/** A singleton that keeps running without the lease. Nothing proves that it has ended on a machine that is cut off. */
const outlastsLease = (template: Assignment["template"]): boolean => template.singleton && !needsLease(template);

export class Supervisor implements Work {
  readonly #ports: WorkPorts;
  readonly #runners = new Map<string, TaskRunner>();
  /** By instance. */
  readonly #successorLoads: Loads;
  /** By volume: the index of the order that was carried out. */
  readonly #deletions = new Map<string, number | "under-way">();
  /** New tasks in their `quietStartMs`. */
  readonly #quiet = new Set<string>();
  #orders: Orders | null = null;
  #placements: ReadonlyMap<string, PlacementView> = new Map();
  #volumes: ReadonlyMap<string, VolumeOrder> = new Map();
  /** The tasks that still run, although a fence has ended their placements and so given their room away. New tasks wait for them. */
  #fenced: readonly TaskRunner[] = [];
  #leaseUntil: number;
  /** Counts only the leases that this process got. The node may have been fenced since the stored one was given. */
  #ownLeaseUntil = 0;
  #cancelLeaseTimer: (() => void) | undefined;
  #isClosed = false;

  readonly #supervision: Supervision = {
    preparations: new Slots(preparationsMax),
    starts: new Slots(startsMax),
    wanted: (id) => this.#wanted(id),
    leaseUntil: () => this.#leaseUntil,
    startsUntil: (id) => this.startsUntil(id),
    isBlocked: (id, assignment) => this.#isBlocked(id, assignment),
    earlierFault: (assignment) => this.#earlierFault(assignment),
    keepsFiles: (id) => this.#keepsFiles(id),
    tagsCauses: () => levelSupports(this.#orders?.view.level, "causeTags"),
    copyDoubt: (assignment) => this.#copyDoubt(assignment),
    findNetworkOwner: (assignment) => findNetworkOwner(assignment, this.#runners.values()),
    // No report changes, but the source of a migration waits for this before it deletes its copy.
    onReleased: () => [this.#wakeWaiting(), this.#ports.onChange()],
    onStuck: () => this.wakeStarting(),
    onDeleted: (id) => this.#runners.delete(id),
  };

  /** It does nothing until the first orders. */
  constructor(ports: WorkPorts, { records, leaseUntil }: StoredWork) {
    this.#ports = ports;
    this.#successorLoads = new Loads(ports, async (id, order, signal) => ports.resources.loadAhead?.(id, order, signal));
    this.#leaseUntil = leaseUntil;
    for (const record of records) this.#runners.set(record.id, new TaskRunner(ports, this.#supervision, record));
  }

  /** Those that hold something of the node. */
  get tasks(): readonly Task[] {
    return [...this.#runners.values()].flatMap(({ record }) => record.task ?? []);
  }

  /** Where the processes of the tasks that have ended saw their volumes. */
  get earlierPaths(): readonly VolumePaths[] {
    return [...this.#runners.values()].flatMap(({ record }) => record.paths ?? []);
  }

  recordOf(id: string): TaskRecord | undefined {
    return this.#runners.get(id)?.record;
  }

  /** Until when a run of this singleton may begin. */
  startsUntil(id: string): number {
    return typeof this.#wanted(id) === "string" ? 0 : this.#ownLeaseUntil;
  }

  obey(orders: Orders): void {
    if (this.#isClosed) return;
    if (orders.view !== this.#orders?.view) {
      this.#placements = placementsOf(orders.view);
      this.#volumes = volumesOf(orders.view);
    }
    this.#orders = orders;
    const added: string[] = [];
    for (const [id, placement] of this.#placements) {
      if (placement.wanted === "ended" || this.#runners.has(id)) continue;
      added.push(id);
      const health = hasCheck(placement.template) ? "unknown" : "unchecked";
      this.#runners.set(id, new TaskRunner(this.#ports, this.#supervision, newRecord(id, { run: placement.run, health })));
    }
    // A recovered cluster must hear of each task before it settles: its row may still say "running".
    if (orders.settled) this.#keepQuiet(added);
    this.#fenced = [...this.#runners.values()].filter(
      ({ record }) => isLaunched(record) && this.#placements.get(record.id)?.wanted === "ended",
    );
    this.#takeLease(orders.leaseUntil);
    this.#wakeAll();
    this.#deleteVolumes();
    this.#successorLoads.obey(loadOrdersOf(orders.view));
  }

  observe(): ReturnType<Work["observe"]> {
    const running: string[] = [];
    const states: Record<string, unknown> = {};
    for (const [id, { record, report }] of this.#runners) {
      if (!isFinal(record.report.phase)) running.push(placementsInView.key(id));
      if (this.#quiet.has(id) && report?.phase === "starting" && report.message === "") continue;
      if (report !== null && (this.#placements.get(id)?.wanted ?? "ended") !== "ended")
        states[placementsInView.key(id)] = {
          ...report,
          ...this.#unrecordedPaths(record),
          ...this.#volumeContents(record),
          ...this.#lastLines(record),
          ...this.#ownFiles(record),
          ...this.#restartsInRow(record),
          ...reportLink(record.task),
        };
    }
    for (const [id, { order, ...result }] of this.#successorLoads.results)
      states[successorsInView.key(id)] = { index: order.index, ...result };
    for (const [id, { wanted, index }] of this.#volumes)
      if (wanted === "deleted" && this.#deletions.get(id) === index) states[volumesInView.key(id)] = { deleted: index };
    return { running, states };
  }

  /** Has the tasks that have not started yet check again what they wait for. */
  wakeStarting(): void {
    for (const runner of this.#runners.values()) if (runner.record.report.phase === "starting") runner.wake();
  }

  /** Stops a running task, which has then failed, unless it was only interrupted. */
  evict(id: string, cause: StopCause): void {
    this.#runners.get(id)?.evict(cause);
  }

  /** The workloads keep running. Resolves after the steps under way. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#successorLoads.obey(new Map());
    this.#cancelLeaseTimer?.();
    await Promise.all([...this.#runners.values()].map((runner) => runner.close()));
  }

  /** The last receipt has them too, so the cluster knows them before it places the instance again. */
  #unrecordedPaths({ task, paths = [] }: TaskRecord): { readonly paths?: readonly VolumePaths[] } {
    const all = task === null ? paths : (this.#ports.resources.pathsOf?.(task) ?? []);
    const asked = all.filter(({ volume }) => this.#volumes.get(volume)?.processPaths === null);
    return asked.length === 0 ? {} : { paths: asked };
  }

  #volumeContents({ volumeContents = [] }: TaskRecord): Pick<TaskRecord, "volumeContents"> {
    const asked = volumeContents.filter(({ volume }) => this.#volumes.get(volume)?.isWatched === true);
    return asked.length === 0 ? {} : { volumeContents: asked };
  }

  #lastLines({ lastLines = [] }: TaskRecord): { readonly lastLines?: readonly string[] } {
    return lastLines.length > 0 ? { lastLines } : {};
  }

  /** A member below level 9 would refuse the whole receipt. */
  #ownFiles({ id, hasLeftFiles }: TaskRecord): Pick<PlacementReport, "ownFiles"> {
    const placement = this.#placements.get(id);
    const ownFiles = placement === undefined || placement.wanted === "ended" ? undefined : ownFilesOf(placement);
    return ownFiles !== undefined && hasLeftFiles !== true && this.#keepsFiles(id) ? { ownFiles } : {};
  }

  #restartsInRow({ report, restartsInRow }: TaskRecord): Pick<PlacementReport, "restartsInRow"> {
    return report.restarts > 0 && this.#supervision.tagsCauses() ? { restartsInRow } : {};
  }

  #keepsFiles(id: string): boolean {
    const placement = this.#placements.get(id);
    if (placement?.wanted === "ended") return placement.keepsFiles === true;
    return placement !== undefined && levelSupports(this.#orders?.view.level, "keptRootDisks");
  }

  #keepQuiet(ids: readonly string[]): void {
    const { quietStartMs, clock, onChange } = this.#ports;
    if (quietStartMs === undefined || ids.length === 0) return;
    for (const id of ids) this.#quiet.add(id);
    clock.after(quietStartMs, () => {
      for (const id of ids) this.#quiet.delete(id);
      if (!this.#isClosed) onChange();
    });
  }

  #wanted(id: string): Wanted {
    const task = this.recordOf(id)?.task;
    const order = this.#placements.get(id);
    // A copy of the node's disk must not report it as stopped: the original may still run it, and the cluster would start it elsewhere.
    if (order?.wanted === "stopped" && this.#mayRunOnOriginal(order)) return "as-is";
    // A task with `stay` starts from its own record: there may be no member in reach to settle the view, or to replace a damaged one.
    if (this.#orders?.settled === false && task?.template.stay === true) return task;
    if (this.#orders?.settled !== true) return "as-is";
    const { carries, view } = this.#orders;
    const placement = this.#placements.get(id);
    if (placement === undefined) return carries && view.refused.includes(placementsInView.key(id)) ? "as-is" : "deleted";
    return carries && placement.wanted === "running" ? placement : "stopped";
  }

  /**
   * Why the task must wait because this node may be a copy of another's disk. A copy looks like a reboot until the original reports itself.
   * Services start meanwhile, or no node could reboot without members.
   */
  #copyDoubt(assignment: Assignment): string | undefined {
    const { type, template } = assignment;
    if (this.#mayRunOnOriginal(assignment))
      return "the node's disk comes from another machine, which may still run it; see: aether agent status";
    const copy = this.#orders?.copy;
    if (copy === "seen") return "two machines run as this node";
    return copy === "possible" && type === "job" && template.stay !== true
      ? "it waits until the node's earlier boot is over"
      : undefined;
  }

  #mayRunOnOriginal({ template }: Assignment): boolean {
    return this.#ports.isOtherMachine === true && outlastsLease(template);
  }

  #takeLease(until: number): void {
    const { clock, store } = this.#ports;
    this.#leaseUntil = Math.max(this.#leaseUntil, until);
    this.#ownLeaseUntil = Math.max(this.#ownLeaseUntil, until);
    this.#cancelLeaseTimer?.();
    const hasSingleton = [...this.#placements.values(), ...this.tasks].some(
      (one) => "template" in one && needsLease(one.template),
    );
    if (!hasSingleton || this.#leaseUntil <= clock.now()) return;
    store.saveLease(this.#leaseUntil);
    this.#cancelLeaseTimer = clock.after(Math.ceil(this.#leaseUntil - clock.now()), () => this.#wakeAll());
  }

  #isBlocked(id: string, assignment: Assignment): boolean {
    const { workload, slot, template, takesFilesOf = [] } = assignment;
    if (this.tasks.some((task) => takesFilesOf.includes(task.id))) return true;
    if (this.recordOf(id)?.report.phase === "starting" && this.#fenced.some(({ record }) => isLaunched(record))) return true;
    if (!template.singleton && template.volumes.length === 0) return false;
    const isEarlier = (task: Task): boolean =>
      task.id !== id && task.workload === workload && task.slot === slot && typeof this.#wanted(task.id) === "string";
    const isBusy = (volume: string): boolean =>
      this.#deletions.get(volume) === "under-way" || (isStandalone(volume) && this.#isOpenInAnother(id, volume));
    return this.tasks.some(isEarlier) || volumeIdsOf(assignment).some(isBusy);
  }

  #earlierFault({ workload, slot }: Assignment): string | undefined {
    const earlier = [...this.#runners.values()].filter(({ record }) => isFinal(record.report.phase));
    return earlier.find(({ record: { task }, fault }) => task?.workload === workload && task.slot === slot && fault !== "")
      ?.fault;
  }

  /** The cluster may have given up a placement that still runs here. */
  #isOpenInAnother(id: string, volume: string): boolean {
    const others = [...this.#runners.values()].filter(({ record }) => record.id !== id && isLaunched(record));
    return others.some(({ record: { task } }) => task !== null && volumeIdsOf(task).includes(volume));
  }

  #deleteVolumes(): void {
    if (this.#orders?.settled !== true || this.#isClosed) return;
    for (const [id, done] of this.#deletions) if (done !== "under-way" && !this.#volumes.has(id)) this.#deletions.delete(id);
    for (const [id, order] of this.#volumes) {
      const done = this.#deletions.get(id);
      if (order.wanted !== "deleted" || done === "under-way" || done === order.index) continue;
      if (!this.tasks.some((task) => volumeIdsOf(task).includes(id))) void this.#deleteVolume(id, order);
    }
  }

  async #deleteVolume(id: string, order: VolumeOrder): Promise<void> {
    this.#deletions.set(id, "under-way");
    try {
      await this.#ports.resources.deleteVolume(id, order);
      this.#deletions.set(id, order.index);
      this.#ports.onChange();
    } catch (error) {
      this.#ports.log.warn("volume-not-deleted", { volume: id, why: reasonOf(error) });
      await pause(this.#ports.clock, retryMs);
      this.#deletions.delete(id);
    }
    this.#wakeWaiting();
  }

  #wakeAll(): void {
    for (const runner of this.#runners.values()) runner.wake();
  }

  #wakeWaiting(): void {
    this.#deleteVolumes();
    this.wakeStarting();
  }
}
