import type { Stream } from "../world/stream.ts";
import type { Process, World } from "../world/world.ts";

/** The longest stall. A real disk that does not answer for longer would be replaced. */
const stallMaxMs = 60_000;

/** How a member's disk behaves. Times in milliseconds, chances per operation. */
export interface DeviceFaults {
  readonly meanMs: number;
  /** A multiplier of `meanMs`: 1, or more for a slow disk. */
  readonly times?: number;
  readonly stallChance: number;
  readonly stallMs: number;
  readonly errorChance: number;
  /** No stall outlasts this moment of the world. */
  readonly stallsUntil?: number;
  /** There is no room for more. */
  readonly full?: boolean;
  /** A disk that says "synced" and has not: no member may be asked to survive it. For showing that the checks notice. */
  readonly lies: boolean;
}

/**
 * One process's access to its simulated disk, with latency, stalls and errors. A lane is a queue of writes, such as "log" or "snapshot": its
 * writes complete in the order in which they began. A dead process gets no completions.
 */
export class Device {
  readonly #world: World;
  readonly #process: Process;
  readonly #faults: () => DeviceFaults;
  readonly #stream: Stream;
  /** By lane, the time at which its last write completes. */
  readonly #freeAt = new Map<string, number>();
  /** Planned crashes by lane ("" for any). `left` counts the beginnings and ends of writes until `die` is called. */
  readonly #armed = new Map<string, { left: number; readonly die: () => void }>();
  readonly counts = { operations: 0, stalls: 0, errors: 0, full: 0 };

  constructor(world: World, process: Process, faults: () => DeviceFaults, stream: Stream) {
    this.#world = world;
    this.#process = process;
    this.#faults = faults;
    this.#stream = stream;
  }

  get lies(): boolean {
    return this.#faults().lies;
  }

  /** Is anything under way? */
  get busy(): boolean {
    return [...this.#freeAt.values()].some((at) => at > this.#world.now);
  }

  /** Plans a crash after `left` more beginnings or ends of writes in this lane, before the process sees the write complete. */
  arm(left: number, die: () => void, lane = ""): void {
    if (!this.#armed.has(lane)) this.#armed.set(lane, { left, die });
  }

  disarm(): void {
    this.#armed.clear();
  }

  /**
   * Performs a write: `begin` starts it and returns the function that completes it after the disk's latency. If the write fails, it is
   * unknown whether it took effect. `takesRoom` is false for an overwrite in place, which works on a full disk. That is the default in the
   * lane of the log's guard file. A dead process's write never begins.
   */
  write(lane: string, begin: () => () => void, takesRoom = lane !== "guard"): Promise<void> {
    if (!this.#process.alive) return new Promise(() => undefined);
    const effect = begin();
    const { meanMs, times = 1, stallChance, stallMs, errorChance, stallsUntil = Infinity } = this.#faults();
    this.counts.operations += 1;
    let ms = this.#stream.around(meanMs * times);
    if (this.#stream.chance(stallChance)) {
      ms += Math.min(this.#stream.around(stallMs), stallMaxMs, Math.max(0, stallsUntil - this.#world.now));
      this.counts.stalls += 1;
    }
    const fails = this.#stream.chance(errorChance);
    const end = Math.max(this.#world.now + ms, this.#freeAt.get(lane) ?? 0);
    this.#freeAt.set(lane, end);
    const death = this.#countTowardsCrash(lane);
    if (death !== null) this.#world.after(0, null, "dies", death);
    return new Promise((resolve, reject) => {
      this.#world.after(end - this.#world.now, this.#process, lane, () => {
        if (this.#faults().full === true && takesRoom) {
          this.counts.full += 1;
          this.#world.record(this.#process.name, `no room for a write of the ${lane}`);
          reject(Object.assign(new Error(`ENOSPC: no space left for a write of the ${lane}`), { code: "ENOSPC" }));
          return;
        }
        // An error that was drawn earlier is dropped once the faults have ended, because nothing would restart the process.
        if (!fails || this.#faults().errorChance === 0) {
          effect();
          const dies = this.#countTowardsCrash(lane);
          if (dies === null) resolve();
          else dies();
          return;
        }
        this.counts.errors += 1;
        this.#world.record(this.#process.name, `disk error on ${lane}`);
        reject(new Error(`EIO: the disk failed a write of the ${lane}`));
      });
    });
  }

  /** Counts one beginning or end of a write against the planned crashes. Returns the crash that is due now, if any. */
  #countTowardsCrash(lane: string): (() => void) | null {
    let death: (() => void) | null = null;
    for (const armed of [this.#armed.get(""), this.#armed.get(lane)]) {
      if (armed === undefined) continue;
      armed.left -= 1;
      if (armed.left === 0) death = armed.die;
    }
    return death;
  }
}
