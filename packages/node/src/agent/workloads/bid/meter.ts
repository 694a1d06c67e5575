/** Measures the machine and its workloads in the background, so that a bid waits for nothing. */
import { realpath, stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import type { Amounts, Offer } from "@aether/core/internal/workloads/bid/protocol";
import type { CpuAnswer } from "@aether/core/internal/delivery/scaling/cpu-topic";
import { RecentSeries, type Column } from "@aether/core/internal/kernel/recent-series";
import type { InstanceUsage, UsageSeriesQuestion, UsageTotals } from "@aether/core/internal/workloads/placement/usage-topic";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import { runToEnd } from "@aether/system/internal/run-to-end";
import type { View } from "../../ports.ts";
import { pidsIn } from "../runtime/cgroups.ts";
import { hasOwnUser, tmpFolderOf } from "../runtime/confinement.ts";
import { correctUsedBytes, replicaFolder, reservedFolderOf, volumeFolder } from "../../storage/drivers/folder.ts";
import type { Launcher } from "../runtime/launcher.ts";
import { workFolderOf } from "../runtime/work-folder.ts";
import { processOf } from "../runtime/processes.ts";
import type { Task } from "../runtime/runtime.ts";
import { parseStat } from "../../monitoring/telemetry/proc.ts";
import { decimal, unknown } from "../../monitoring/telemetry/reading.ts";
import { volumesOf } from "../tasks/view.ts";
import { bytesIn, cpuSupply, diskSupply, memorySupply, readLoad, settleReservation } from "./offer.ts";
import { parseAllMounts } from "../../monitoring/telemetry/disks.ts";
import { isInNodeFolder } from "@aether/core/internal/workloads/spec/drivers";

/**
 * `wait`: how long `usageOf` waits for the sizes of folders. `restMin`: the least pause between two measurements of them.
 * `metricsRest`: what `totalsOf` adds to that pause, since scrapers never stop asking.
 */
const diskMs = { wait: 700, restMin: 5_000, metricsRest: 300_000 };

export class Meter {
  /** For each resource, what the machine has and what is used outside of the reservations, as `measure` last found it. */
  #supplies: Pick<Offer, keyof Amounts> = { cpuMillis: unknown, memoryBytes: unknown, diskBytes: unknown };
  readonly #dataDir: string;
  readonly #launcher: Launcher;
  /** The latest sample of CPU time, of the machine and by task. `#previous` is the one before it. */
  #latest = { at: performance.now(), ticks: parseStat(textIn("/proc/stat")), cpuMs: new Map<string, number>() };
  #previous = this.#latest;
  /** See `Load`. Undefined before the first measurement, whose tasks have outlasted an earlier agent and so count as settled. */
  #settledCpuMillis: number | undefined;
  /** The sizes of the folders that have a reservation, as `measureFolders` last found them. */
  #folderBytes = new Map<string, number>();
  /** The folder sizes that `usageOf` shows, measured only while somebody asks. `dueAt` is Infinity while `du` runs. */
  #shown = { bytes: new Map<string, number>(), tasks: new Set<string>(), dueAt: 0, measured: Promise.resolve() };
  /** The CPU and memory of each task. It outlasts the task's runs, so that it shows what led to a crash. */
  readonly #series = new Map<string, RecentSeries>();

  constructor(dataDir: string, launcher: Launcher) {
    this.#dataDir = dataDir;
    this.#launcher = launcher;
  }

  /**
   * Updates the supplies. `ours` is what the workloads use within their reservations; all other use counts as outside use, also a workload's
   * own excess.
   */
  async measure(tasks: readonly Task[], view: View): Promise<void> {
    const now = { at: performance.now(), ticks: parseStat(textIn("/proc/stat")), cpuMs: new Map<string, number>() };
    const ours = { cpuMillis: 0, memoryBytes: 0, diskBytes: 0 };
    for (const { task, cpuMs, memoryBytes } of this.#usesOf(tasks)) {
      const cpuMillis = (1_000 * Math.max(0, cpuMs - (this.#latest.cpuMs.get(task.id) ?? 0))) / (now.at - this.#latest.at);
      now.cpuMs.set(task.id, cpuMs);
      // Without an earlier sample of the same run, the counter holds the time of more than this interval.
      const isSameRun = (this.#latest.cpuMs.get(task.id) ?? Infinity) <= cpuMs;
      if (!this.#series.has(task.id)) this.#series.set(task.id, new RecentSeries(2));
      if (this.#isMeasurable(task))
        this.#series.get(task.id)!.add(this.#latest.at, now.at, [isSameRun ? cpuMillis : null, memoryBytes]);
      // An instance gives up the CPU beyond its reservation as soon as another wants it. The same is not true of memory.
      ours.cpuMillis += task.template.cpuLimitMillis === undefined ? Math.min(cpuMillis, task.reservation.cpuMillis) : cpuMillis;
      ours.memoryBytes += Math.min(memoryBytes, task.reservation.memoryBytes);
      await nextTurn();
    }
    const ids = new Set(tasks.map(({ id }) => id));
    for (const id of this.#series.keys()) if (!ids.has(id)) this.#series.delete(id);
    for (const [folder, reserved] of this.#reservedFolders(tasks, view))
      ours.diskBytes += Math.min(reserved, this.#folderBytes.get(folder) ?? 0);
    this.#supplies = {
      cpuMillis: cpuSupply(this.#latest.ticks, now.ticks, ours.cpuMillis),
      memoryBytes: memorySupply(textIn("/proc/meminfo"), ours.memoryBytes),
      diskBytes: await statfs(this.#dataDir).then(
        (blocks) => diskSupply(blocks, ours.diskBytes),
        () => unknown,
      ),
    };
    const reserved = tasks.reduce((sum, { reservation }) => sum + reservation.cpuMillis, 0);
    this.#settledCpuMillis = settleReservation(this.#settledCpuMillis ?? reserved, reserved, now.at - this.#latest.at);
    this.#previous = this.#latest;
    this.#latest = now;
  }

  /** The load is read for each bid, so that all nodes of an auction report the same moment, and those on one host the same load. */
  readOffer(): Pick<Offer, keyof Amounts | "load"> {
    const load = readLoad((path) => textIn(`/proc/${path}`), this.#latest.ticks.count, this.#settledCpuMillis ?? 0);
    return { ...this.#supplies, ...load };
  }

  /** The size of a volume in the data folder, as `measureFolders` last found it. */
  volumeBytes(id: string): number | undefined {
    return this.#folderBytes.get(volumeFolder(this.#dataDir, id));
  }

  /** The CPU time so far of those tasks that run. */
  cpuOf(tasks: readonly Task[]): CpuAnswer {
    return {
      atMs: performance.now(),
      cpuMs: Object.fromEntries(Array.from(this.#usesOf(tasks), ({ task, cpuMs }) => [task.id, cpuMs])),
    };
  }

  /** The usage of those tasks that run, by placement. `all` are the node's tasks. */
  async usageOf(tasks: readonly Task[], all: readonly Task[]): Promise<Readonly<Record<string, InstanceUsage>>> {
    if (performance.now() >= this.#shown.dueAt) this.#shown.measured = this.#measureShown(all);
    await Promise.race([this.#shown.measured, sleep(diskMs.wait, undefined, { ref: false })]);
    const usages = Array.from(this.#usesOf(tasks), ({ task, cpuMs, memoryBytes }) => {
      const diskBytes = this.#shownBytes(task);
      if (!this.#isMeasurable(task)) return [task.id, { cpuMillis: null, memoryBytes: null, diskBytes }] as const;
      // Measure from the older sample if possible. One with a higher counter than now belongs to an earlier start of the task.
      const since = [this.#previous, this.#latest].find((sample) => (sample.cpuMs.get(task.id) ?? Infinity) <= cpuMs);
      const cpuMillis = since && (1_000 * (cpuMs - (since.cpuMs.get(task.id) ?? 0))) / (performance.now() - since.at);
      return [task.id, { cpuMillis: cpuMillis === undefined ? null : Math.round(cpuMillis), memoryBytes, diskBytes }] as const;
    });
    return Object.fromEntries(usages);
  }

  /** The same for metrics, of all the node's tasks. It waits for no folder's size. */
  totalsOf(tasks: readonly Task[]): Readonly<Record<string, UsageTotals>> {
    const uses = [...this.#usesOf(tasks)];
    const isKnown = uses.every(({ task }) => this.#shown.tasks.has(task.id));
    if (performance.now() >= this.#shown.dueAt + (isKnown ? diskMs.metricsRest : 0))
      this.#shown.measured = this.#measureShown(uses.map(({ task }) => task));
    const totals = uses.map(({ task, cpuMs, memoryBytes }) => {
      const used = this.#isMeasurable(task) ? { cpuMs: Math.round(cpuMs), memoryBytes } : { cpuMs: null, memoryBytes: null };
      return [task.id, { ...used, diskBytes: this.#shownBytes(task) }] as const;
    });
    return Object.fromEntries(totals);
  }

  seriesOf({ placements, lastMs }: UsageSeriesQuestion): Readonly<Record<string, readonly Column[]>> {
    return Object.fromEntries(placements.map((id) => [id, this.#series.get(id)?.read(performance.now(), lastMs) ?? []]));
  }

  /** A container's processes are no children of podman, so without a cgroup only podman would be counted. */
  #isMeasurable(task: Task): boolean {
    return task.template.kind !== "container" || this.#launcher.locate(task).cgroups.length > 0;
  }

  #shownBytes(task: Task): number | null {
    const [own, ...volumes] = listMeteredFolders(task).map((folder) => this.#shown.bytes.get(folder));
    return own === undefined ? null : volumes.reduce((sum: number, bytes = 0) => sum + bytes, own);
  }

  async #measureShown(tasks: readonly Task[]): Promise<void> {
    const began = performance.now();
    this.#shown.dueAt = Infinity;
    this.#shown.tasks = new Set(tasks.map(({ id }) => id));
    this.#shown.bytes = await measureFolders([...new Set(tasks.flatMap(listMeteredFolders))]);
    this.#shown.dueAt = performance.now() + Math.max(diskMs.restMin, 10 * (performance.now() - began));
  }

  *#usesOf(tasks: readonly Task[]): Generator<ReturnType<typeof measureUsage> & { readonly task: Task }> {
    let sessions: Map<number | undefined, number[]> | undefined;
    const pidsOfSession = (leader: number): readonly number[] =>
      (sessions ??= Map.groupBy(namesIn("/proc", /^\d+$/).map(Number), (pid) => processOf(pid)?.session)).get(leader) ?? [];
    for (const task of tasks) {
      const {
        cgroups: [cgroup],
        pid,
      } = this.#launcher.locate(task);
      if (pid !== undefined)
        yield { task, ...measureUsage(cgroup, () => (cgroup === undefined ? pidsOfSession(pid) : pidsIn(cgroup))) };
    }
  }

  /** Measures the folders that have a reservation. Resolves with the processes that have written more than they reserved. */
  async measureFolders(tasks: readonly Task[], view: View): Promise<readonly { readonly task: Task; readonly bytes: number }[]> {
    const measured = await measureFolders([...this.#reservedFolders(tasks, view).keys()]);
    for (const [folder, bytes] of measured) measured.set(folder, await correctUsedBytes(folder, bytes));
    this.#folderBytes = measured;
    const above = [];
    for (const task of tasks.filter(({ template }) => template.kind === "process")) {
      let bytes = (this.#folderBytes.get(workFolderOf(task)) ?? 0) + (this.#folderBytes.get(tmpFolderOf(task)) ?? 0);
      // The task's copy of its artifact is not something that it has written. If that size is unknown, the task is not reported.
      for (const file of Object.values(task.artifacts))
        bytes -= await stat(file).then(
          ({ size }) => size,
          () => Infinity,
        );
      if (bytes > task.template.resources.diskBytes) above.push({ task, bytes });
    }
    return above;
  }

  /** The bytes that are reserved for each folder of a task or a volume. */
  #reservedFolders(tasks: readonly Task[], view: View): ReadonlyMap<string, number> {
    const folders = new Map<string, number>();
    for (const task of tasks) {
      const { kind, resources } = task.template;
      if (resources.diskBytes > 0) folders.set(kind === "process" ? workFolderOf(task) : task.folder, resources.diskBytes);
      // It shares the reservation of the working folder.
      if (resources.diskBytes > 0 && hasOwnUser(task)) folders.set(tmpFolderOf(task), 0);
    }
    for (const [id, { driver, location, sizeBytes, holders }] of volumesOf(view)) {
      if (location !== undefined || !isInNodeFolder(driver)) continue;
      folders.set(volumeFolder(this.#dataDir, id), 0);
      folders.set(reservedFolderOf(volumeFolder(this.#dataDir, id)), sizeBytes);
      if (holders !== undefined) folders.set(replicaFolder(volumeFolder(this.#dataDir, id)), sizeBytes);
    }
    return folders;
  }
}

/** The task's own folder, then its volumes. Shared volumes are left out: they use no disk of the node, and a dead server would hang `du`. */
const listMeteredFolders = (task: Task): readonly string[] => [
  task.template.kind === "process" ? workFolderOf(task) : task.folder,
  ...task.template.volumes.flatMap(({ name, driver }) => (isShared(driver) ? [] : (task.volumes[name]?.path ?? []))),
];

/** From the cgroup where that counts it, else from the processes. */
function measureUsage(
  cgroup: string | undefined,
  pids: () => readonly number[],
): { readonly cpuMs: number; readonly memoryBytes: number } {
  const counters = cgroup === undefined ? "" : textIn(join(cgroup, "cpu.stat")) + textIn(join(cgroup, "memory.stat"));
  const counter = (name: string): number => decimal(new RegExp(`^${name} (\\d+)$`, "m").exec(counters)?.[1]);
  const sum = (of: (pid: number) => number): number => pids().reduce((all, pid) => all + (of(pid) || 0), 0);
  const residentBytes = (status: string): number => bytesIn(status, "RssAnon") + bytesIn(status, "RssShmem");
  return {
    cpuMs: counter("usage_usec") / 1_000 || sum((pid) => 10 * (processOf(pid)?.ticks ?? 0)),
    memoryBytes: counter("anon") + counter("shmem") || sum((pid) => residentBytes(textIn(`/proc/${pid}/status`))),
  };
}

/** du fails when a file vanishes under it, and still prints the sizes. */
export async function measureFolders(folders: readonly string[]): Promise<Map<string, number>> {
  if (folders.length === 0) return new Map();
  const { stdout: output } = await runToEnd("nice", ["du", "-sk", ...(await optionsToSkipMounts(folders)), "--", ...folders], {
    timeout: 300_000,
  });
  return new Map([...output.matchAll(/^(\d+)\t(.*)$/gm)].map(([, kib, folder = ""]) => [folder, 1_024 * Number(kib)]));
}

/** On an overlay, a file has the device of its layer and a folder that of the overlay, so `du -x` would skip every file. */
async function optionsToSkipMounts(folders: readonly string[]): Promise<readonly string[]> {
  const mounts = parseAllMounts(textIn("/proc/self/mountinfo")).toSorted((a, b) => b.path.length - a.path.length);
  const innerMounts: string[] = [];
  let hasOverlay = false;
  for (const folder of folders) {
    const real = join(await realpath(folder).catch(() => folder), "/");
    hasOverlay ||= mounts.find(({ path }) => real.startsWith(path === "/" ? path : `${path}/`))?.type === "overlay";
    for (const { path } of mounts) if (path.startsWith(real)) innerMounts.push(join(folder, path.slice(real.length)));
  }
  if (!hasOverlay) return ["-x"];
  return innerMounts.filter((path) => !folders.includes(path)).map((path) => `--exclude=${path.replaceAll(/[*?[]/g, "[$&]")}`);
}
