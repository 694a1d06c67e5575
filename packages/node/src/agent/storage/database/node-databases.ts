/**
 * The databases in the node's volumes (docs/internals/storage.md). It searches each volume of a running task for a data folder: often
 * after a start, when an image makes its database, and then ever more rarely. Engines are loaded only for a volume that has one.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Report } from "@aether/core/internal/cluster/agent/events";
import { levelSupports } from "@aether/core/internal/kernel/features";
import { foundDatabasesMax } from "@aether/core/internal/cluster/agent/fault-limit";
import { databasesInView } from "@aether/core/internal/storage/database/view-key";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import type { LoadOrder } from "@aether/core/internal/workloads/successor/view-key";
import { Lazy } from "../../lazy.ts";
import type { Orders, View } from "../../ports.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { volumeIdsOf, volumesOf } from "../../workloads/tasks/view.ts";
import { ifUnreachable, listDataFolders } from "./data-folders.ts";
import { listVolumesWithLogFolder, removeLogFolders } from "./log-folders.ts";
import { listMounts } from "./mounts.ts";
import type { DatabasePorts, Databases, FlushPurpose, Mount, RunningDatabase } from "./ports.ts";
import type { DatabaseWatch } from "./watch.ts";

/** The searches in one volume, since these tasks have had it. */
interface Search {
  readonly tasks: string;
  readonly beganAt: number;
  nextAt: number;
}

/** The pause between two searches is this share of the time since the first. */
const pauseShare = 0.25;
const pauseMsMax = 600_000;
/** How long a store or a file server may hold up a task's stop, or the report of its exit. */
const hookMs = 3_000;

export class NodeDatabases implements Databases {
  readonly #ports: DatabasePorts;
  readonly #code = new Lazy(() => import("./watch.ts"));
  readonly #searches = new Map<string, Search>();
  readonly #watches = new Map<string, DatabaseWatch>();
  #orders: Orders | undefined;
  #isSearchingShared = false;
  #mayHaveUnusedFolders = false;

  constructor(ports: DatabasePorts) {
    this.#ports = ports;
  }

  obey(orders: Orders): void {
    this.#mayHaveUnusedFolders ||= orders.view !== this.#orders?.view;
    this.#orders = orders;
    for (const watch of this.#watches.values()) watch.obey(orders);
  }

  /** Call it every few seconds. */
  async check(): Promise<void> {
    const view = this.#orders?.view;
    if (view === undefined || !levelSupports(view.level, "databases")) return;
    const mounts = listMounts(this.#ports.tasks());
    for (const [volume] of databasesInView.entries(view)) await this.#watch(volume);
    for (const [volume, watch] of this.#watches) {
      const isWanted = databasesInView.has(view, volume) || (mounts.has(volume) && !watch.isEmpty);
      if (isWanted) watch.check();
      else if (this.#watches.delete(volume)) void watch.close();
    }
    await this.#removeUnusedFolders(view);
    for (const volume of this.#searches.keys()) if (!mounts.has(volume)) this.#searches.delete(volume);
    for (const [volume, users] of mounts) {
      if (this.#watches.has(volume)) continue;
      if (!isShared(volumesOf(view).get(volume)?.driver ?? "folder")) await this.#searchIfDue(volume, users);
      else if (!this.#isSearchingShared) this.#searchShared(volume, users);
    }
  }

  async withServer<T>(volume: string, signal: AbortSignal, work: (found: RunningDatabase | null) => Promise<T>): Promise<T> {
    const mounts = listMounts(this.#ports.tasks()).get(volume) ?? [];
    if (!(await hasDataFolder(mounts))) return work(null);
    const { findServer, listPlaces, useServer } = await import("./servers.ts");
    const found = await findServer(this.#ports, await listPlaces(mounts), signal);
    if (found === null) return work(null);
    const { engine, obstacle, mount } = found;
    return useServer(this.#ports, found, signal, (server) => work({ engine, server, task: mount.task, obstacle }));
  }

  async flush(volume: string, purpose: FlushPurpose, signal: AbortSignal): Promise<string | null> {
    if (this.#orders === undefined || !databasesInView.has(this.#orders.view, volume)) return null;
    return (await this.#watch(volume)).flush(purpose, signal);
  }

  /** Undefined if the task has no database. It never rejects. */
  flushBeforeStop = (task: Task): Promise<void> | undefined => {
    const watches = volumeIdsOf(task).flatMap((volume) => this.#watches.get(volume) ?? []);
    if (watches.length === 0) return undefined;
    const inTime = AbortSignal.timeout(hookMs);
    return Promise.allSettled(watches.map((watch) => watch.flush("stop", inTime))).then(() => undefined);
  };

  /** For a task that has ended by itself. Undefined if it has no database. It never rejects. */
  unblockStart = (task: Task): Promise<void> | undefined => {
    const mounts = [...listMounts([task])].flatMap(([volume, found]) => (this.#watches.has(volume) ? found : []));
    if (mounts.length === 0) return undefined;
    const unblocked = import("./servers.ts")
      .then(({ unblockStart }) => Promise.all(mounts.map(unblockStart)))
      .catch((error: unknown) => this.#ports.log.warn("volume-not-searched", { task: task.id, why: reasonOf(error) }));
    return Promise.race([unblocked, sleep(hookMs, undefined, { ref: false })]).then(() => undefined);
  };

  /** Rejects if the release cannot open a database of the task that it is to replace. */
  async checkRelease({ replaces, template }: NonNullable<LoadOrder["release"]>, signal: AbortSignal): Promise<void> {
    for (const [mount] of listMounts(this.#ports.tasks().filter(({ id }) => id === replaces)).values()) {
      if (mount === undefined || !(await hasDataFolder([mount]))) continue;
      await (await import("./release-check.ts")).checkRelease(this.#ports, mount, template, signal);
    }
  }

  /** Receipts by thing. */
  get states(): Readonly<Record<string, unknown>> {
    return Object.fromEntries(
      [...this.#watches].flatMap(([volume, { receipt }]) => (receipt ? [[databasesInView.key(volume), receipt]] : [])),
    );
  }

  /** Those that have no row yet. */
  get report(): Pick<Report, "foundDatabases"> {
    const view = this.#orders?.view;
    const unknown = [...this.#watches].filter(([volume]) => view !== undefined && !databasesInView.has(view, volume));
    const found = unknown.flatMap(([volume, { database }]) => (database ? { volume, ...database } : []));
    return { foundDatabases: found.slice(0, foundDatabasesMax) };
  }

  async close(): Promise<void> {
    this.#orders = undefined;
    await Promise.all(Array.from(this.#watches.values(), (watch) => watch.close()));
  }

  /** They hold the key of a repository, which the node keeps no longer than it has the database. */
  async #removeUnusedFolders(view: View): Promise<void> {
    if (!this.#mayHaveUnusedFolders) return;
    this.#mayHaveUnusedFolders = false;
    const dataDir = this.#ports.folder.path;
    for (const volume of listVolumesWithLogFolder(dataDir))
      if (databasesInView.get(view, volume)?.terms == null) await removeLogFolders(dataDir, volume);
  }

  /** A file server can hang whoever asks it. So such a search holds up no other volume, and takes one of the agent's threads at most. */
  #searchShared(volume: string, mounts: readonly Mount[]): void {
    if (!this.#isDue(volume, mounts)) return;
    this.#isSearchingShared = true;
    void this.#search(volume, mounts).finally(() => (this.#isSearchingShared = false));
  }

  async #searchIfDue(volume: string, mounts: readonly Mount[]): Promise<void> {
    if (this.#isDue(volume, mounts)) await this.#search(volume, mounts);
  }

  /** A yes also sets the time of the next search. */
  #isDue(volume: string, mounts: readonly Mount[]): boolean {
    const now = performance.now();
    const tasks = mounts.map(({ task }) => task.id).join();
    const known = this.#searches.get(volume);
    const search = known?.tasks === tasks ? known : { tasks, beganAt: now, nextAt: now };
    this.#searches.set(volume, search);
    if (now < search.nextAt) return false;
    search.nextAt = now + Math.min(pauseMsMax, (now - search.beganAt) * pauseShare);
    return true;
  }

  async #search(volume: string, mounts: readonly Mount[]): Promise<void> {
    try {
      if (await hasDataFolder(mounts)) await this.#watch(volume);
    } catch (error) {
      this.#ports.log.warn("volume-not-searched", { volume, why: reasonOf(error) });
    }
  }

  async #watch(volume: string): Promise<DatabaseWatch> {
    const code = await this.#code.load();
    if (this.#orders === undefined) throw new Error("the agent is stopping");
    const watch = this.#watches.get(volume) ?? new code.DatabaseWatch(this.#ports, volume, this.#orders);
    this.#watches.set(volume, watch);
    return watch;
  }
}

async function hasDataFolder([mount]: readonly Mount[]): Promise<boolean> {
  return mount !== undefined && ((await listDataFolders(mount.top).catch(ifUnreachable)) ?? []).length > 0;
}
