/**
 * One resolution of the history: the open block in memory, and the blocks before it as files. Calls that change it must not overlap. A
 * block has the measures of all nodes for a few steps of time, as 16-bit codes. The open one takes the new samples.
 */
import { mkdir, readdir, readFile, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { writeAtomically } from "@aether/system/internal/durable-file";
import { Block, readCodes } from "./block.ts";

export interface Resolution {
  readonly folder: string;
  readonly stepMs: number;
  /** The number of steps in a block. */
  readonly steps: number;
  readonly keepMs: number;
  readonly bytesMax: number;
}

export interface RingPorts {
  /** How much the disk may still grow. */
  readonly growthLeft: (dir: string) => Promise<number>;
  /** A block was not written. The ring goes on without it. */
  readonly onFault: (error: Error) => void;
}

export class Ring {
  readonly resolution: Resolution;
  readonly blockMs: number;
  /** The time at which the open block starts. */
  start = -1;
  block: Block;
  readonly #dir: string;
  readonly #ports: RingPorts;
  /** The size of each file, by the start of its block. */
  readonly #files = new Map<number, number>();
  /** Whether the last save succeeded. If so the folder exists, and need not be made. */
  #wasWritten = false;

  constructor(dir: string, resolution: Resolution, ports: RingPorts) {
    this.resolution = resolution;
    this.blockMs = resolution.stepMs * resolution.steps;
    this.block = new Block(resolution.steps);
    this.#dir = join(dir, resolution.folder);
    this.#ports = ports;
  }

  get bytes(): number {
    return [...this.#files.values()].reduce((sum, bytes) => sum + bytes, 0);
  }

  /** Finds the blocks on disk, and deletes everything else in the folder, such as a half-written file. */
  async open(): Promise<void> {
    for (const name of await readdir(this.#dir).catch(() => [])) {
      const path = join(this.#dir, name);
      if (/^\d{1,15}\.block$/.test(name)) this.#files.set(Number.parseInt(name, 10), (await stat(path)).size);
      else await rm(path, { force: true, recursive: true });
    }
  }

  startOf(at: number): number {
    return at - (at % this.blockMs);
  }

  /**
   * Opens the block of this time, and drops the open one unsaved. After a restart, or when the clock was set back, the new one is read from
   * its file.
   */
  async moveTo(at: number): Promise<void> {
    const start = this.startOf(at);
    if (start === this.start) return;
    const bytes = this.#files.has(start) ? await readFile(this.#path(start)).catch(() => null) : null;
    this.block = bytes === null ? this.block.next() : Block.decode(bytes, this.#label(start), this.resolution.steps);
    this.start = start;
  }

  /** Writes the open block. It is not synced: that would compete with the log, and the CRCs find a torn file. */
  async save(): Promise<void> {
    if (this.block.names.length === 0) return;
    const { start } = this;
    const aside = join(this.#dir, "writing");
    const bytes = this.block.encode(this.#label(start));
    try {
      if (!this.#wasWritten) await mkdir(this.#dir, { recursive: true });
      this.#wasWritten = false;
      await this.#makeRoom(bytes.length);
      await writeAtomically(this.#path(start), bytes, { draft: aside, mode: 0o600 });
      this.#files.set(start, bytes.length);
      this.#wasWritten = true;
    } catch (error) {
      await rm(aside, { force: true }).catch(() => undefined);
      this.#ports.onFault(error as Error);
    }
  }

  /** A node's codes in the block that starts then. */
  async read(name: string, start: number): Promise<Uint16Array | null> {
    if (start === this.start) return this.block.codesOf(name);
    if (!this.#files.has(start)) return null;
    return readCodes(this.#path(start), this.#label(start), this.resolution.steps, name).catch(() => null);
  }

  /**
   * Deletes the blocks that are farthest in time from the open one. They are deleted by their count, not by their age: a clock that jumps
   * must not empty the ring. On a disk that is nearly full the ring does not grow.
   */
  async #makeRoom(needed: number): Promise<void> {
    const { keepMs, bytesMax } = this.resolution;
    const held = this.bytes;
    const budget = Math.min(bytesMax, held + Math.max(0, await this.#ports.growthLeft(this.#dir)));
    if (needed > budget) throw new Error("the disk is nearly full");
    const others = [...this.#files].filter(([start]) => start !== this.start);
    let bytes = held - (this.#files.get(this.start) ?? 0) + needed;
    let count = others.length;
    for (const [start, size] of others.toSorted(([a], [b]) => Math.abs(b - this.start) - Math.abs(a - this.start))) {
      if (bytes <= budget && count <= keepMs / this.blockMs) break;
      await rm(this.#path(start), { force: true });
      this.#files.delete(start);
      bytes = bytes - size;
      count = count - 1;
    }
  }

  /** The name that the file's checksum covers, so that a file is of no use in another place. */
  #label(start: number): string {
    return `${this.resolution.folder}/${start}.block`;
  }

  #path(start: number): string {
    return join(this.#dir, `${start}.block`);
  }
}
