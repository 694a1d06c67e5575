/** Measures the machine and its workloads in the background, so that a bid waits for nothing. */
import { execFile } from "node:child_process";
import { stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Amounts, Offer } from "@aether/core/bid/protocol";
import type { CpuAnswer } from "@aether/core/scaling/cpu-topic";
import type { View } from "../ports.ts";
import { pidsIn } from "../runtime/cgroups.ts";
import { replicaFolder, volumeFolder } from "../runtime/disks/folder.ts";
import type { Launcher } from "../runtime/launcher.ts";
import { workFolderOf } from "../runtime/work-folder.ts";
import { processOf } from "../runtime/processes.ts";
import type { Task } from "../runtime/runtime.ts";
import { parseStat } from "../telemetry/proc.ts";
import { decimal, namesIn, textIn, unknown } from "../telemetry/reading.ts";
import { volumesOf } from "../work/view.ts";
import { bytesIn, cpuSupply, diskSupply, memorySupply } from "./offer.ts";

export class Meter {
  supplies: Pick<Offer, keyof Amounts> = { cpuMillis: unknown, memoryBytes: unknown, diskBytes: unknown };
  readonly #dataDir: string;
  readonly #launcher: Launcher;
  #before = { at: performance.now(), ticks: parseStat(textIn("/proc/stat")), cpuMs: new Map<string, number>() };
  #folderBytes = new Map<string, number>();

  constructor(dataDir: string, launcher: Launcher) {
    this.#dataDir = dataDir;
    this.#launcher = launcher;
  }

  /** What a workload uses above its reservation counts as outside use. */
  async measure(tasks: readonly Task[], view: View): Promise<void> {
    const now = { at: performance.now(), ticks: parseStat(textIn("/proc/stat")), cpuMs: new Map<string, number>() };
    const ours = { cpuMillis: 0, memoryBytes: 0, diskBytes: 0 };
    for (const { task, cpuMs, memoryBytes } of this.#usesOf(tasks)) {
      const cpuMillis = (1_000 * Math.max(0, cpuMs - (this.#before.cpuMs.get(task.id) ?? 0))) / (now.at - this.#before.at);
      now.cpuMs.set(task.id, cpuMs);
      ours.cpuMillis += Math.min(cpuMillis, task.reservation.cpuMillis);
      ours.memoryBytes += Math.min(memoryBytes, task.reservation.memoryBytes);
      await nextTurn();
    }
    for (const [folder, reserved] of this.#reservedFolders(tasks, view))
      ours.diskBytes += Math.min(reserved, this.#folderBytes.get(folder) ?? 0);
    this.supplies = {
      cpuMillis: cpuSupply(this.#before.ticks, now.ticks, ours.cpuMillis),
      memoryBytes: memorySupply(textIn("/proc/meminfo"), ours.memoryBytes),
      diskBytes: await statfs(this.#dataDir).then(
        (blocks) => diskSupply(blocks, ours.diskBytes),
        () => unknown,
      ),
    };
    this.#before = now;
  }

  /** Of those that run, at this moment. */
  cpuOf(tasks: readonly Task[]): CpuAnswer {
    return {
      atMs: performance.now(),
      cpuMs: Object.fromEntries(Array.from(this.#usesOf(tasks), ({ task, cpuMs }) => [task.id, cpuMs])),
    };
  }

  *#usesOf(tasks: readonly Task[]): Generator<ReturnType<typeof useOf> & { readonly task: Task }> {
    let sessions: Map<number | undefined, number[]> | undefined;
    const pidsOfSession = (leader: number): readonly number[] =>
      (sessions ??= Map.groupBy(namesIn("/proc", /^\d+$/).map(Number), (pid) => processOf(pid)?.session)).get(leader) ?? [];
    for (const task of tasks) {
      const {
        cgroups: [cgroup],
        pid,
      } = this.#launcher.locate(task);
      if (pid !== undefined) yield { task, ...useOf(cgroup, () => (cgroup === undefined ? pidsOfSession(pid) : pidsIn(cgroup))) };
    }
  }

  /** Resolves with the processes that have written more than they reserved. */
  async measureFolders(tasks: readonly Task[], view: View): Promise<readonly { readonly task: Task; readonly bytes: number }[]> {
    this.#folderBytes = await sizesOf([...this.#reservedFolders(tasks, view).keys()]);
    const above = [];
    for (const task of tasks.filter(({ template }) => template.kind === "process")) {
      let bytes = this.#folderBytes.get(workFolderOf(task)) ?? 0;
      for (const file of Object.values(task.artifacts))
        bytes -= await stat(file).then(
          ({ size }) => size,
          () => Infinity,
        );
      if (bytes > task.template.resources.diskBytes) above.push({ task, bytes });
    }
    return above;
  }

  #reservedFolders(tasks: readonly Task[], view: View): ReadonlyMap<string, number> {
    const folders = new Map<string, number>();
    for (const task of tasks) {
      const { kind, resources } = task.template;
      if (resources.diskBytes > 0) folders.set(kind === "process" ? workFolderOf(task) : task.folder, resources.diskBytes);
    }
    for (const [id, { driver, location, sizeBytes, holders }] of volumesOf(view)) {
      if (location !== undefined) continue;
      if (driver === "folder" || driver === "qcow2") folders.set(volumeFolder(this.#dataDir, id), sizeBytes);
      if (holders !== undefined) folders.set(replicaFolder(volumeFolder(this.#dataDir, id)), sizeBytes);
    }
    return folders;
  }
}

/** From the cgroup where that counts it, else from the processes. */
function useOf(
  cgroup: string | undefined,
  pids: () => readonly number[],
): { readonly cpuMs: number; readonly memoryBytes: number } {
  const counters = cgroup === undefined ? "" : textIn(join(cgroup, "cpu.stat")) + textIn(join(cgroup, "memory.stat"));
  const counter = (name: string): number => decimal(new RegExp(`^${name} (\\d+)$`, "m").exec(counters)?.[1]);
  const sum = (of: (pid: number) => number): number => pids().reduce((all, pid) => all + (of(pid) || 0), 0);
  const held = (status: string): number => bytesIn(status, "RssAnon") + bytesIn(status, "RssShmem");
  return {
    cpuMs: counter("usage_usec") / 1_000 || sum((pid) => 10 * (processOf(pid)?.ticks ?? 0)),
    memoryBytes: counter("anon") + counter("shmem") || sum((pid) => held(textIn(`/proc/${pid}/status`))),
  };
}

/** du fails when a file vanishes under it, and still prints the sizes. */
async function sizesOf(folders: readonly string[]): Promise<Map<string, number>> {
  if (folders.length === 0) return new Map();
  const output = await new Promise<string>((resolve) => {
    execFile("nice", ["du", "-skx", "--", ...folders], { timeout: 300_000 }, (_, stdout) => resolve(stdout));
  });
  return new Map([...output.matchAll(/^(\d+)\t(.*)$/gm)].map(([, kib, folder = ""]) => [folder, 1_024 * Number(kib)]));
}
