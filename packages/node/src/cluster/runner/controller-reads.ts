/** The world of one controller, and the subscriptions that its reads have made (docs/internals/controllers.md). */
import type { Subjects, Subscriptions } from "@aether/core/internal/kernel/controller";
import type { Change } from "@aether/core/internal/kernel/subscriptions/change-feed";
import { recordingWorld, type Recorder } from "@aether/core/internal/kernel/subscriptions/recording-world";
import { byName, type Table, type World } from "@aether/core/internal/kernel/world";
import { PassReads } from "./pass-reads.ts";
import { SubjectQueue, type QueuePorts } from "./subject-queue.ts";

export interface ReadsPorts extends QueuePorts {
  /** Something has changed that the controller has read outside a subject. */
  readonly onChange: (noun: string, change: Change) => void;
}

/** The time between two sweeps that changes have caused. */
const sweepGapMs = { min: 1_000, perRow: 0.1, max: 30_000 };

export class ControllerReads implements Subscriptions {
  readonly world: World;
  readonly #ports: ReadsPorts;
  readonly #ofPasses: PassReads;
  /** By the names of the subjects' tables. */
  readonly #queues = new Map<string, SubjectQueue>();
  /** The nouns whose changes the controller has asked for, or needs no sweep for. */
  readonly #followed = new Set<string>();
  /** The subjects that the present pass has got, and those of passes that have failed. */
  readonly #taken = new Map<SubjectQueue, readonly string[]>();
  readonly #failed = new Map<SubjectQueue, ReadonlySet<string>>();
  #recorder: Recorder;
  #lastSweep = { atMs: -Infinity, cost: 0 };

  constructor(ports: ReadsPorts) {
    this.#ports = ports;
    this.#ofPasses = new PassReads(ports.feed, ports.onChange);
    this.#recorder = this.#ofPasses;
    this.world = recordingWorld(ports.feed.world, () => this.#recorder);
  }

  get nouns(): readonly string[] {
    return [...this.#ofPasses.nouns, ...[...this.#queues.values()].flatMap(({ reads }) => [...reads.nouns])];
  }

  get hasWaitingSubjects(): boolean {
    return [...this.#queues.values()].some(({ hasWaiting }) => hasWaiting);
  }

  followChanges(noun: string): void {
    this.#followed.add(noun);
    this.#ofPasses.readTable(byName(noun), 0);
  }

  followDueTimes(noun: string): void {
    this.#ofPasses.readTable(byName(noun), 0);
  }

  skipSweepsFor(noun: string): void {
    this.#followed.add(noun);
  }

  takeSubjects(tables: readonly Table<never>[]): Subjects {
    const key = tables.map(({ name }) => name).join();
    const queue = this.#queues.get(key) ?? new SubjectQueue(tables, this.#ports);
    if (this.#taken.has(queue)) throw new Error(`the subjects of ${key} were taken twice in one pass; join the two reviews`);
    this.#queues.set(key, queue);
    const outdated = queue.take();
    this.#taken.set(queue, outdated);
    return { outdated, review: (id, read) => this.#review(queue, id, read) };
  }

  beginPass(isSweep: boolean): void {
    this.#taken.clear();
    if (!isSweep) return;
    this.#lastSweep = { atMs: this.#ports.now(), cost: this.#ofPasses.cost };
    for (const queue of this.#queues.values()) queue.sweep();
  }

  /**
   * How soon the controller needs a sweep, after a pass for changes of these nouns; Infinity if it needs none. One that finds its work by
   * `changedIds` has overlooked the nouns that it reads outside a subject and does not ask for.
   */
  sweepInMs(changedNouns: ReadonlySet<string>): number {
    const goesByChanges = this.#followed.size > 0;
    if (!goesByChanges || [...changedNouns].every((noun) => this.#followed.has(noun))) return Infinity;
    const rows = this.#ofPasses.cost - this.#lastSweep.cost;
    const gapMs = Math.min(sweepGapMs.max, Math.max(sweepGapMs.min, rows * sweepGapMs.perRow));
    return Math.max(0, this.#lastSweep.atMs + gapMs - this.#ports.now());
  }

  keepForRetry(): void {
    for (const [queue, ids] of this.#taken) this.#failed.set(queue, new Set([...(this.#failed.get(queue) ?? []), ...ids]));
  }

  retry(): void {
    for (const [queue, ids] of this.#failed) for (const id of ids) queue.own(id);
    this.#failed.clear();
  }

  stop(): void {
    this.#ofPasses.stop();
    for (const { reads } of this.#queues.values()) reads.stop();
  }

  #review<T>(queue: SubjectQueue, id: string, read: () => T): T {
    queue.beginReview(id);
    this.#recorder = queue.reads;
    try {
      return read();
    } finally {
      this.#recorder = this.#ofPasses;
    }
  }
}
