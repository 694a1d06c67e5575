/** What soaks (long series of simulated runs) leave behind: one record each, in a JSON file. docs/evidence/runs.md shows their sums. */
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
  // Up to 0.2.0 runs were recorded as "lives".
  return JSON.parse(text.replaceAll('"lives":', '"runs":')) as SoakRecord[];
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

/** Counts that are faults, in the order of the page; others of the group "faults" follow under their own names. */
const faultNames: Readonly<Record<string, string>> = {
  "faults.crashes": "crashes of a process, at or between writes",
  "faults.wipes": "disks lost with their member",
  "faults.oldDisks": "machines back with an older image of their disk",
  "faults.pauses": "pauses of a process",
  "faults.partitions": "partitions",
  "network.lost": "messages lost",
  "network.repeated": "messages repeated",
  "network.clogged": "links clogged",
  "network.refused": "messages refused by a full link, or with nobody there",
  "disk.stalls": "disk stalls",
  "disk.errors": "disk errors",
  "faults.fullDisks": "disks that were full for a while",
  "faults.rot": "bits rotten in blocks of the log",
  "faults.rottenRows": "bits rotten in rows or snapshots",
  "faults.misdirected": "blocks written to another place",
  "network.cutShort": "frames cut short",
  "faults.transfers": "transfers of leadership asked for",
  "faults.growths": "nodes added",
  "faults.drains": "nodes drained or put back",
  "faults.leaves": "nodes that left for good",
  "faults.changes": "changes of membership beside these",
  "faults.refusedChanges": "of them refused by the rules",
  "faults.joints": "changes of several members at once",
  "faults.resets": "connections reset",
  "faults.snapshotCrashes": "crashes while a snapshot was written",
  "faults.rottenSnapshots": "snapshots damaged while they were received",
};
/** Counters of the group "faults" that count no fault. */
const notFaults = new Set(["faults.steps"]);

/** How many runs of the profile `everything`, in its short or its full form, broke no rule in this soak. */
const countPassed = ({ everything, short = false, runs, broken }: SoakRecord, isShort: boolean): number =>
  everything === true && short === isShort ? runs - broken.length : 0;

/** The block "soak" of docs/evidence/runs.md. */
export function soakPage(records: readonly SoakRecord[]): string {
  if (records.length === 0) return "No run is recorded yet.";
  const counts = sumCounts(records.map((record) => record.counts));
  const total = (value: (record: SoakRecord) => number): number => records.reduce((sum, record) => sum + value(record), 0);
  const runs = total((record) => record.runs);
  const broken = total((record) => record.broken.length);
  const hours = Math.round(total((record) => record.virtualS) / 3600);
  const asked = (counts["clients.done"] ?? 0) + (counts["clients.refused"] ?? 0) + (counts["clients.open"] ?? 0);
  const fault = ([key, count]: readonly [string, number]): [string, number] => [
    faultNames[key] ?? key.replace(/^faults\./, ""),
    count,
  ];
  const known = Object.keys(faultNames).map((key) => [key, counts[key] ?? 0] as const);
  const others = Object.entries(counts).filter(
    ([key]) => key.startsWith("faults.") && !(key in faultNames) && !notFaults.has(key),
  );
  const facts = [
    ["runs", runs],
    ["runs that broke a rule", broken],
    ["hours of virtual time", hours],
    ["events", total((record) => record.steps)],
    ["entries applied", counts["history.applied"] ?? 0],
    ["elections won", counts["history.elections"] ?? 0],
    ["runs with the profile `fences`", total((record) => (record.fences === true ? record.runs : 0))],
    ["sound runs with the profile `everything`, at full length", total((record) => countPassed(record, false))],
    ["sound runs with the profile `everything`, in its short form", total((record) => countPassed(record, true))],
    ["placements ended by a fence", counts["workloads.PlacementFenced"] ?? 0],
    ["client requests", asked],
    ["member states compared at the same index", counts["history.compared"] ?? 0],
  ] as const;
  return [
    `On ${[...new Set(records.map((r) => r.machine))].join("; ")}. Each run with its seeds is in \`packages/sim/results/soak.json\`.`,
    table(["simulated", "count"], facts),
    table(["fault", "injected"], [...known, ...others].map(fault)),
  ].join("\n\n");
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
