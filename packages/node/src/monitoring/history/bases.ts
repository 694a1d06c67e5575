/**
 * A base is a file with a copy of all rows, from which a replay of the log can start. Raft's snapshots cannot serve: the log before the
 * newest snapshot is kept, but no older state to apply it to. Bases are a cache: a missing or damaged one only limits how far back `?at=`
 * can read.
 */
import { mkdir, open, readdir, readFile, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Moment } from "@aether/core/internal/monitoring/overview/shapes";
import { Damaged, packValue, seal, unpackValue, unseal } from "@aether/store/internal/events/value-codec";
import { ownPace } from "@aether/store/internal/pace";
import type { FrozenRow, FrozenState } from "@aether/store/internal/types";
import { growthLeft } from "../../base/process/spare-disk.ts";

export interface Base extends Moment {
  readonly bytes: number;
}

export const baseLimits = { filesMax: 400, bytesMax: 128 * 1024 * 1024, fileBytesMax: 32 * 1024 * 1024 };
const syncBytes = 1024 * 1024;

export class Bases {
  readonly #dir: string;
  readonly #clusterId: string;
  /** Oldest first. */
  held: readonly Base[] = [];

  constructor(dir: string, clusterId: string) {
    this.#dir = dir;
    this.#clusterId = clusterId;
  }

  /** Removes what is unfinished, or of a cluster that this folder held before. */
  async open(): Promise<void> {
    const found: Base[] = [];
    for (const name of await readdir(this.#dir).catch(() => [])) {
      const [, index, at, clusterId] = /^(\d{1,15})-(\d{1,15})-(\w+)\.rows$/.exec(name) ?? [];
      const path = join(this.#dir, name);
      if (clusterId === this.#clusterId) found.push({ index: Number(index), at: Number(at), bytes: (await stat(path)).size });
      else await rm(path, { force: true, recursive: true });
    }
    this.held = found.toSorted((a, b) => a.index - b.index);
  }

  /** Records are a length of four bytes and a sealed batch of rows; the last one is the number of rows. Throws when there is no room. */
  async write(state: FrozenState, isStopped: () => boolean): Promise<void> {
    await mkdir(this.#dir, { recursive: true });
    const aside = join(this.#dir, "writing");
    const key = Buffer.from(this.#path(state).slice(this.#dir.length));
    const pace = ownPace();
    const room = Math.min(baseLimits.fileBytesMax, await growthLeft(this.#dir));
    const file = await open(aside, "w", 0o600);
    let bytes = 0;
    let count = 0;
    const append = async (value: unknown): Promise<void> => {
      const record = Buffer.concat([Buffer.alloc(4), seal(key, packValue(value))]);
      record.writeUInt32BE(record.length - 4);
      if (bytes + record.length > room || isStopped())
        throw new Error(isStopped() ? "the member ends" : `the rows need over ${room} bytes`);
      await file.appendFile(record);
      // A long run of unsynced pages would hold up the log's next sync.
      if (Math.floor(bytes / syncBytes) < Math.floor((bytes += record.length) / syncBytes)) await file.datasync();
    };
    try {
      for await (const rows of state.rows()) {
        await append(rows);
        count += rows.length;
        await pace.rest();
      }
      await append(count);
      await rename(aside, this.#path(state));
    } finally {
      await file.close();
      await rm(aside, { force: true });
    }
    this.held = [...this.held.filter(({ index }) => index < state.index), { index: state.index, at: state.at, bytes }];
  }

  /** Throws when the file is not whole. */
  async *read(base: Base): AsyncGenerator<readonly FrozenRow[]> {
    const key = Buffer.from(this.#path(base).slice(this.#dir.length));
    const bytes = await readFile(this.#path(base));
    for (let at = 0, count = 0; at + 4 <= bytes.length;) {
      const end = at + 4 + bytes.readUInt32BE(at);
      const value = unpackValue(unseal(key, bytes.subarray(at + 4, end))) as number | readonly FrozenRow[];
      if (value === count) return;
      if (typeof value === "number") break;
      yield value;
      at = end;
      count = count + value.length;
    }
    throw new Damaged(`the rows of entry ${base.index} are not whole`);
  }

  /** Drops the bases whose next entry has been compacted away, and the oldest ones beyond the limits. */
  async prune(logFirst: number): Promise<void> {
    for (const base of this.held) {
      const isBeyond =
        this.held.length > baseLimits.filesMax || this.held.reduce((sum, { bytes }) => sum + bytes, 0) > baseLimits.bytesMax;
      if (isBeyond || base.index + 1 < logFirst) await this.drop(base);
    }
  }

  async drop(base: Base): Promise<void> {
    this.held = this.held.filter((one) => one !== base);
    await rm(this.#path(base), { force: true });
  }

  #path({ index, at }: Moment): string {
    return join(this.#dir, `${index}-${at}-${this.#clusterId}.rows`);
  }
}
