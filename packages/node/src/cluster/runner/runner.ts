/**
 * Runs a member's controllers (docs/internals/controllers.md). Most run only while the member leads; those with `runsOn: "member"` run
 * always.
 * A controller is woken when something changes that it has read, and on the leader also when a due time comes in a table that it has read.
 * A sweep tells it to check all rows, because changes may have been missed.
 */
import { ChangeFeed } from "@aether/core/internal/kernel/subscriptions/change-feed";
import type { EventStore } from "@aether/store/internal/types";
import { Alarm } from "./alarm.ts";
import type { NodeController } from "./controller.ts";
import { Worker, type WorkerParts } from "./worker.ts";

export interface RunnerParts extends WorkerParts {
  readonly store: Pick<EventStore, "world" | "submit" | "role" | "moment" | "onApplied" | "onRoleChanged">;
  /** While it is true, a leader starts only the controllers with `runsBelowFloor`. Once false it stays so. */
  readonly isPaused?: () => boolean;
}

export const sweepEveryMs = 600_000;
/** Cluster time can be corrected while a timer runs, so a due time that is far away is compared with it this often. */
const dueCheckMsMax = 1_000;

export class Runner {
  readonly #parts: RunnerParts;
  readonly #controllers: readonly NodeController[];
  readonly #unsubscribe: readonly (() => void)[];
  readonly #dueAlarm: Alarm;
  readonly #sweepAlarm: Alarm;
  readonly #stopping = new Set<Promise<void>>();
  readonly #feed: ChangeFeed;
  #workers: readonly Worker[] = [];
  /** The term for which the leader's controllers are started. */
  #term: number | null = null;
  /** The leader's controllers that wait until the cluster's feature level has reached the floor. */
  #paused: readonly NodeController[] = [];
  /** Due times up to this cluster time have woken their controllers. */
  #dueUpTo = 0;

  /** Starts at once. */
  constructor(controllers: readonly NodeController[], parts: RunnerParts) {
    this.#parts = parts;
    this.#controllers = controllers;
    this.#feed = new ChangeFeed(parts.store.world);
    this.#dueAlarm = new Alarm(parts.timers, () => this.#wakeDue());
    this.#sweepAlarm = new Alarm(parts.timers, () => this.audit());
    this.#unsubscribe = [
      parts.store.onApplied((changed) => this.#onApplied(changed)),
      parts.store.onRoleChanged(() => this.#onRole()),
    ];
    this.#start(controllers.filter((each) => scopeOf(each) === "member"));
    this.#onRole();
    this.#sweepAlarm.within(sweepEveryMs);
  }

  /** Nothing begins after the call. Resolves when the controllers' effects have ended. */
  async stop(): Promise<void> {
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#sweepAlarm.clear();
    this.#endLeadership();
    this.#stop("member");
    await Promise.all(this.#stopping);
  }

  /** The periodic sweep. It reports the work that it finds, because a wake-up should have found that. */
  audit(): void {
    this.#wakeDue();
    for (const worker of this.#workers) worker.audit();
    this.#sweepAlarm.within(sweepEveryMs);
  }

  #onRole(): void {
    const { role } = this.#parts.store;
    if (role.state !== "leader" || role.term !== this.#term) this.#endLeadership();
    for (const controller of this.#controllers) controller.onRole?.(role);
    for (const worker of this.#workers) worker.sweep();
    this.#beginLeadership();
  }

  /** Waits for an applied entry of the leader's own term: until then the rows may lack what earlier leaders committed. */
  #beginLeadership(): void {
    const { store, clock } = this.#parts;
    if (this.#term !== null || store.role.state !== "leader" || store.moment().term !== store.role.term) return;
    this.#term = store.role.term;
    this.#dueUpTo = clock.now();
    const ofLeader = this.#controllers.filter((each) => scopeOf(each) === "leader");
    this.#paused = this.#parts.isPaused?.() === true ? ofLeader.filter((each) => each.runsBelowFloor !== true) : [];
    this.#start(ofLeader.filter((each) => !this.#paused.includes(each)));
    this.#wakeDue();
  }

  #endLeadership(): void {
    if (this.#term === null) return;
    this.#term = null;
    this.#paused = [];
    this.#dueAlarm.clear();
    this.#stop("leader");
  }

  /** Runs for every commit, so it costs only one look-up for each changed thing. Null: anything may have changed, as after a snapshot. */
  #onApplied(changed: ReadonlySet<string> | null): void {
    this.#beginLeadership();
    if (this.#paused.length > 0 && this.#parts.isPaused?.() === false) {
      this.#start(this.#paused);
      this.#paused = [];
    }
    if (changed === null) return this.#sweep();
    for (const thing of changed) this.#feed.publish(thing);
    for (const worker of this.#workers) if (worker.controller.watchesLog === true) worker.wake();
    this.#wakeDue();
  }

  #sweep(): void {
    this.#feed.reload();
    for (const worker of this.#workers) worker.sweep();
    this.#wakeDue();
  }

  /**
   * Wakes the controllers of rows that have become due, and sets the alarm for the next due time. A due time wakes only once, so a row that
   * stays overdue does not make its controller spin.
   */
  #wakeDue(): void {
    if (this.#term === null) return;
    const { world } = this.#parts.store;
    const now = this.#parts.clock.now();
    if ((world.nextDue(this.#dueUpTo) ?? Infinity) <= now) {
      const dueNouns = new Set(world.due(now).flatMap(({ noun, at }) => (at > this.#dueUpTo ? noun : [])));
      for (const worker of this.#workers) if (worker.nouns.some((noun) => dueNouns.has(noun))) worker.wake();
    }
    this.#dueUpTo = now;
    const next = world.nextDue(now) ?? Infinity;
    if (next < Infinity) this.#dueAlarm.within(Math.min(dueCheckMsMax, next - now));
  }

  #start(controllers: readonly NodeController[]): void {
    const started = controllers.map((each) => new Worker(each, this.#parts, this.#feed));
    this.#workers = [...this.#workers, ...started];
  }

  #stop(scope: Scope): void {
    for (const worker of this.#workers) {
      if (scopeOf(worker.controller) !== scope) continue;
      const stopping = worker.stop().finally(() => this.#stopping.delete(stopping));
      this.#stopping.add(stopping);
    }
    this.#workers = this.#workers.filter(({ controller }) => scopeOf(controller) !== scope);
  }
}

type Scope = "leader" | "member";
const scopeOf = ({ runsOn = "leader" }: NodeController): Scope => runsOn;
