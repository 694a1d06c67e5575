/** What soaks (long series of simulated runs) leave behind: one record each, in a JSON file. docs/evidence.md shows their sums. */
import { execFileSync } from "node:child_process";
import { readFile, rm, writeFile } from "node:fs/promises";
import { cpus, release } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ifMissing, writeAtomically } from "@aether/system/internal/durable-file";
import { table } from "../page.ts";
import { sumCounts } from "../counts.ts";
import type { RunFlags } from "../plan/run-flags.ts";

export const soakRecords = join(import.meta.dirname, "../../results/soak.json");

export interface BrokenRun {
  readonly seed: number;
  readonly message: string;
}

export interface SoakRecord extends RunFlags {
  /** Identifies the soak by its start time. Its record is written again and again while it goes on. */
  readonly run: string;
  /** Commit id of what was simulated; "+" when files had been changed since. */
  readonly commit: string;
  readonly machine: string;
  /** The first seed, and the last that was begun. */
  readonly from: number;
  readonly to: number;
  readonly runs: number;
  readonly broken: readonly BrokenRun[];
  readonly virtualS: number;
  readonly steps: number;
  readonly wallS: number;
  /** Of all threads. */
  readonly cpuS: number;
  /** What a run counts (RunReport.counts), summed over all runs. */
  readonly counts: Readonly<Record<string, number>>;
}

export async function readRecords(path = soakRecords): Promise<readonly SoakRecord[]> {
  const text = await readFile(path, "utf8").catch(ifMissing("[]"));
  return JSON.parse(text) as SoakRecord[];
}

const triesMax = 100;
const betweenTriesMs = 100;

/** Adds the record, or puts it in place of an earlier one of its soak. Whole or not at all, also when two soaks end together. */
export async function putRecord(record: SoakRecord, path = soakRecords): Promise<void> {
  const lock = `${path}.lock`;
  for (let tries = 1; !(await tryLock(lock)); tries++) {
    if (tries >= triesMax) throw new Error(`${lock} stays: if no soak is writing, remove it`);
    await sleep(betweenTriesMs);
  }
  try {
    const others = (await readRecords(path)).filter(({ run }) => run !== record.run);
    await writeAtomically(path, `${JSON.stringify([...others, record], null, 2)}\n`);
  } finally {
    await rm(lock);
  }
}

/** Takes the lock by creating its file. False when the file exists already. */
const tryLock = (lock: string): Promise<boolean> =>
  writeFile(lock, String(process.pid), { flag: "wx" }).then(
    () => true,
    (error: NodeJS.ErrnoException) => {
      if (error.code === "EEXIST") return false;
      throw error;
    },
  );

/** The block "soak" of docs/evidence.md. */
export function soakPage(records: readonly SoakRecord[]): string {
  if (records.length === 0) return "No run is recorded yet.";
  const counts = sumCounts(records.map((record) => record.counts));
  const total = (value: (record: SoakRecord) => number): number => records.reduce((sum, record) => sum + value(record), 0);
  const requests = (counts["clients.done"] ?? 0) + (counts["clients.refused"] ?? 0) + (counts["clients.open"] ?? 0);
  const rows = [
    ["runs", total((record) => record.runs)],
    ["runs that broke a rule", total((record) => record.broken.length)],
    ["hours of virtual time", Math.round(total((record) => record.virtualS) / 3600)],
    ["client requests", requests],
    ["crashes of a process", counts["faults.crashes"] ?? 0],
    ["partitions", counts["faults.partitions"] ?? 0],
    ["placements ended by a fence", counts["workloads.PlacementFenced"] ?? 0],
  ] as const;
  return table(["simulated", "count"], rows);
}

/** Commit id of the checkout, with "+" when a package has been changed since; "unknown" without git. */
export function readCommit(folder: string): string {
  const git = (...args: readonly string[]): string =>
    execFileSync("git", args, { cwd: folder, encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] }).trim();
  try {
    const changed = git("status", "--porcelain", "--", ":(top)packages/*/src/*");
    return git("rev-parse", "HEAD") + (changed === "" ? "" : "+");
  } catch {
    return "unknown";
  }
}

export function machineLine(): string {
  const cpu = cpus();
  return `${cpu.length} × ${cpu[0]?.model.trim() ?? "CPU"}, Linux ${release()}, Node ${process.versions.node}`;
}
