/** What one sink lacks of a node's logs. The logs themselves are the queue, so nothing waits in memory, and no workload waits for a sink. */
import { access, stat } from "node:fs/promises";
import { join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { ifMissing } from "@aether/system/internal/durable-file";
import { listKeptLogs, type KeptLog } from "../../workloads/logs/kept-logs.ts";
import { readLines, type LogLine } from "../../workloads/logs/lines.ts";
import { logName } from "../../workloads/runtime/log-format.ts";
import type { LabelledLines } from "./formats.ts";

interface Position {
  /** Where the first line begins that the sink lacks. */
  readonly cursor: LogLine["cursor"];
  /** The time of that line, while one is known to wait. */
  readonly waitingSinceMs?: number;
}

/** As it is stored. Times are by the node's wall clock, as those of the lines are. */
export interface Progress {
  /** The sink's `created`. */
  readonly created: number;
  /** When the node first saw the sink. It is not late with older lines until it has had its time. */
  readonly beganAtMs: number;
  /** When lines were last found to be lost. */
  readonly gapAtMs: number | null;
  /** By placement. */
  readonly positions: Readonly<Record<string, Position>>;
}

export interface Portion extends LabelledLines {
  readonly placement: string;
  readonly lines: readonly LogLine[];
  /** The log has no more lines. */
  readonly isLast: boolean;
}

/** A batch ends with the line that passes this. A line counts with about what the formats add to it. */
export const batchBytes = 1024 * 1024;
const overheadBytes = 150;

export const weighLine = ({ text }: Pick<LogLine, "text">): number => Buffer.byteLength(text) + overheadBytes;

export class Backlog {
  readonly #dataDir: string;
  readonly #created: number;
  readonly #beganAtMs: number;
  readonly #positions: Map<string, Position>;
  /** The logs of removed instances that the sink has whole. They are not opened again. */
  readonly #finished = new Set<string>();
  /** For each log, the number of the last batch that it filled. It goes to the back then, so that a flood holds up no other log. */
  readonly #filled = new Map<string, number>();
  #batchCount = 0;
  #gapAtMs: number | null;

  constructor(dataDir: string, { created, beganAtMs, gapAtMs, positions }: Progress) {
    this.#dataDir = dataDir;
    this.#created = created;
    this.#beganAtMs = beganAtMs;
    this.#gapAtMs = gapAtMs;
    this.#positions = new Map(Object.entries(positions));
  }

  get progress(): Progress {
    const positions = Object.fromEntries(this.#positions);
    return { created: this.#created, beganAtMs: this.#beganAtMs, gapAtMs: this.#gapAtMs, positions };
  }

  get gapAtMs(): number | null {
    return this.#gapAtMs;
  }

  /** Since when the oldest line waits. Null if none does. */
  get waitingSinceMs(): number | null {
    let oldest = Infinity;
    for (const { waitingSinceMs = Infinity } of this.#positions.values()) oldest = Math.min(oldest, waitingSinceMs);
    return oldest === Infinity ? null : Math.max(oldest, this.#beganAtMs);
  }

  /** The same lines come again until they are acknowledged. */
  async nextBatch(bytesMax = batchBytes): Promise<readonly Portion[]> {
    const batch: Portion[] = [];
    let room = bytesMax;
    this.#batchCount++;
    for (const log of await this.#listLogs()) {
      // A log that has no room is still read once, so that its wait is timed and a loss of its lines is noticed.
      if (room <= 0 && this.#positions.get(log.placement)?.waitingSinceMs !== undefined) continue;
      const { portion, bytes } = await this.#read(log, room);
      if (room <= 0 || portion.lines.length === 0) continue;
      batch.push(portion);
      room -= bytes;
      if (room <= 0) this.#filled.set(log.placement, this.#batchCount);
    }
    return batch;
  }

  acknowledge(batch: readonly Portion[]): void {
    for (const { placement, lines, isLast } of batch) {
      const { cursor, atMs } = lines.at(-1) as LogLine;
      this.#positions.set(placement, isLast ? { cursor } : { cursor, waitingSinceMs: atMs });
    }
  }

  noteGap(): void {
    this.#gapAtMs = Date.now();
  }

  /** Also forgets the logs that the node has deleted. */
  async #listLogs(): Promise<readonly KeptLog[]> {
    const present = new Set<string>();
    const logs = await listKeptLogs(this.#dataDir, (placement) => {
      present.add(placement);
      return !this.#finished.has(placement);
    });
    for (const placement of [...this.#positions.keys(), ...this.#finished].filter((each) => !present.has(each))) {
      if (this.#positions.get(placement)?.waitingSinceMs !== undefined) this.noteGap();
      for (const kept of [this.#positions, this.#finished, this.#filled]) kept.delete(placement);
    }
    const turnOf = ({ placement }: KeptLog): number => this.#filled.get(placement) ?? 0;
    return logs.toSorted((a, b) => turnOf(a) - turnOf(b));
  }

  async #read({ placement, folder, labels, isRemoved }: KeptLog, room: number): Promise<{ portion: Portion; bytes: number }> {
    const position = this.#positions.get(placement);
    const wasWaiting = position?.waitingSinceMs !== undefined;
    let start = position?.cursor;
    const lines: LogLine[] = [];
    let bytes = 0;
    let isLast = true;
    for await (const read of readLines(folder, { from: start, ...(isRemoved && { unfinishedMs: 0 }) })) {
      // A quiet log's files are deleted for their age, long after the sink has had them. Only a second rotation leaves an older file.
      if (read.followsGap && (wasWaiting || (await succeeds(access(join(folder, `${logName}.1`)))))) this.noteGap();
      if (start === undefined || read.followsGap) start = { file: (read.lines[0] as LogLine).cursor.file, offset: 0 };
      for (const line of read.lines) {
        lines.push(line);
        bytes += weighLine(line);
        if (bytes >= room) break;
      }
      isLast = bytes < room;
      if (!isLast) break;
    }
    if (wasWaiting && lines.length === 0 && (await hasExpired(folder))) this.noteGap();
    if (start !== undefined)
      this.#positions.set(placement, { cursor: start, ...(lines[0] && { waitingSinceMs: lines[0].atMs }) });
    if (isRemoved && lines.length === 0) this.#finished.add(placement);
    return { portion: { placement, labels, lines, isLast }, bytes };
  }
}

/** Whether the folder holds no line any more. One that is missing has been moved, with its lines. */
async function hasExpired(folder: string): Promise<boolean> {
  const files = await Promise.all([logName, `${logName}.1`].map((name) => stat(join(folder, name)).catch(ifMissing(undefined))));
  return files.every((file) => file === undefined || file.size === 0) && succeeds(access(folder));
}
