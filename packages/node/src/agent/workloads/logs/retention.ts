/**
 * Deletes the logs that are too old, and then those of removed instances that exceed the node's limits. The shim itself keeps each log within
 * its size, also while no agent runs.
 */
import type { Stats } from "node:fs";
import { readFile, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import type { LogRetention } from "@aether/core/internal/config/log-settings";
import { ifMissing, listFolder } from "@aether/system/internal/durable-file";
import { decodeMark, logName, markBytes, marksPrefix } from "../runtime/log-format.ts";
import { listKeptLogs, type KeptLog } from "./kept-logs.ts";

interface RemovedLog {
  readonly folder: string;
  readonly tenant: string | null;
  readonly bytes: number;
  readonly changedAtMs: number;
}

/** A log counts as at least so large. That limits how many there are: a job of each minute leaves 10,000 in a week. */
const logBytesMin = 64 * 1024;

const statOf = (path: string): Promise<Stats | undefined> => stat(path).catch(ifMissing(undefined));

export async function applyRetention(dataDir: string, retention: LogRetention, nowMs: number): Promise<void> {
  const { ageMs, removedAgeMs, removedBytes } = retention;
  const removed: RemovedLog[] = [];
  for (const log of await listKeptLogs(dataDir)) {
    if (log.isRemoved) removed.push(await measure(log));
    if (ageMs !== null) await expireFiles(log.folder, nowMs - ageMs);
  }
  const { old = [], young = [] } = Object.groupBy(removed, (log) => (log.changedAtMs < nowMs - removedAgeMs ? "old" : "young"));
  for (const { folder } of [...old, ...findExcess(young, removedBytes)]) await rm(folder, { recursive: true, force: true });
}

/** The older file goes when its newest line is too old. The current one takes its place when its oldest line is. */
async function expireFiles(folder: string, beforeMs: number): Promise<void> {
  const current = join(folder, logName);
  const older = await statOf(`${current}.1`);
  if (older !== undefined && older.mtimeMs >= beforeMs) return;
  if (older !== undefined) {
    await rm(join(folder, `${marksPrefix}${older.ino}`), { force: true });
    await rm(`${current}.1`, { force: true });
  }
  const file = await statOf(current);
  if (file === undefined || file.size === 0 || (file.birthtimeMs || file.mtimeMs) >= beforeMs) return;
  // A shim that writes no marks keeps its file open, and would go on writing into the deleted one.
  if (await hasShimMark(join(folder, `${marksPrefix}${file.ino}`))) await rename(current, `${current}.1`);
}

/** The agent marks its own lines in every log. */
async function hasShimMark(marksFile: string): Promise<boolean> {
  const marks = await readFile(marksFile).catch(ifMissing(Buffer.alloc(0)));
  for (let at = 0; at + markBytes <= marks.length; at += markBytes) if (decodeMark(marks, at).stream !== "aether") return true;
  return false;
}

async function measure({ folder, labels }: KeptLog): Promise<RemovedLog> {
  let bytes = 0;
  let changedAtMs = 0;
  for (const name of await listFolder(folder)) {
    const file = await statOf(join(folder, name));
    bytes += file?.size ?? 0;
    if (name === logName || name === `${logName}.1`) changedAtMs = Math.max(changedAtMs, file?.mtimeMs ?? 0);
  }
  return { folder, tenant: labels.tenant, bytes: Math.max(bytes, logBytesMin), changedAtMs };
}

/** The tenant that has the most loses its oldest, so that no tenant can push another's few logs out. */
function findExcess(logs: readonly RemovedLog[], bytesMax: number): readonly RemovedLog[] {
  const sumBytes = (all: readonly { readonly bytes: number }[]): number => all.reduce((sum, { bytes }) => sum + bytes, 0);
  const newestFirst = logs.toSorted((a, b) => b.changedAtMs - a.changedAtMs);
  const shares = Array.from(Map.groupBy(newestFirst, ({ tenant }) => tenant).values(), (own) => ({ own, bytes: sumBytes(own) }));
  const excess: RemovedLog[] = [];
  while (sumBytes(shares) > bytesMax) {
    const largest = shares.reduce((a, b) => (b.bytes > a.bytes ? b : a));
    const oldest = largest.own.pop() as RemovedLog;
    largest.bytes -= oldest.bytes;
    excess.push(oldest);
  }
  return excess;
}
