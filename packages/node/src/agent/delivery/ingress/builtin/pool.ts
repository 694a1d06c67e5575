/** A pool is one side (stable or candidate) in the built-in proxy: its instances, what is open to each, its queue and its counters. */
import { randomUUID } from "node:crypto";
import { latencyBucket } from "@aether/core/internal/delivery/routing/latency";
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import type { Instance } from "@aether/core/internal/delivery/routing/spec";
import type { Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import type { Dialled } from "../network-ports.ts";
import { proxyTimesMs } from "../own-paths.ts";
import type { Cut } from "../ports.ts";
import { ClientCounts } from "./clients.ts";

/** An instance, with the `requests` and the `connections` that are open to it. */
export interface Target extends Listed, Record<Cut["what"], Set<Use>> {}

type Listed = Dialled<Instance> & { readonly https?: true };

/** A request or connection that wants an instance. It is given one, or null when none is left or the wait was too long. */
export interface Use {
  readonly what: Cut["what"];
  /** The instances that have already failed this request or connection. */
  readonly failed: Set<Target>;
  readonly begin: (target: Target | null) => void;
  readonly cut: () => void;
}

const queueMax = 10_000;
const keyOf = ({ id, host, port, https, localAddress }: Listed): string => `${id} ${host} ${port} ${https} ${localAddress}`;

export class Pool {
  /** Identifies these counters, so that a reader notices when the counts have started again at 0. */
  readonly series = randomUUID();
  readonly clients = new ClientCounts();
  /** The instances that the routing lists, and those that drain: they are no longer listed, but may still have something open. */
  readonly #targets = new Map<string, Target>();
  #listed: readonly Target[] = [];
  /** The last list of instances that was not empty. They still serve the queue of a side that has lost all its instances. */
  #serving: readonly Target[] = [];
  /** The most requests that one instance gets at a time. 0 means no limit. */
  #concurrency = 0;
  #turn = 0;
  readonly #queue = new Map<Use, NodeJS.Timeout>();
  readonly #counts = { requests: 0, errors: 0, latency: [...noTraffic.latency], unanswered: 0, waiting: 0 };
  #queueMs = proxyTimesMs.queue;

  get traffic(): Traffic {
    const inFlight = [...this.#targets.values()].reduce(
      (sum, { requests, connections }) => sum + requests.size + connections.size,
      0,
    );
    return { ...this.#counts, inFlight, queued: this.#queue.size };
  }

  /** Sets the side's instances. Those that are left out begin to drain. */
  list(instances: readonly Listed[], concurrency: number, queueMs = this.#queueMs): void {
    this.#queueMs = queueMs;
    this.#listed = instances.map(
      (one) => this.#targets.get(keyOf(one)) ?? { ...one, requests: new Set(), connections: new Set() },
    );
    for (const target of this.#listed) this.#targets.set(keyOf(target), target);
    if (instances.length === 0) return;
    this.#serving = this.#listed;
    this.#concurrency = concurrency;
    this.#serveQueue();
  }

  /** The unlisted instances with something open. The others are forgotten, and get nothing more. */
  draining(): readonly Target[] {
    const listed = new Set(this.#listed);
    const unlisted = [...this.#targets.values()].filter((target) => !listed.has(target));
    for (const target of unlisted) if (target.requests.size + target.connections.size === 0) this.#forget(target);
    return unlisted.filter((target) => this.#targets.has(keyOf(target)));
  }

  /** Ends the requests or the connections of an instance that drains. A listed instance is never cut. */
  cut({ instance, what }: Cut): void {
    for (const target of this.draining().filter(({ id }) => id === instance)) {
      this.#serving = this.#serving.filter((other) => other !== target);
      for (const use of target[what]) use.cut();
    }
  }

  hasUntried = ({ failed }: Use): boolean => this.#serving.some((target) => !failed.has(target));

  /** Calls `use.begin`: at once if an instance has room, or else after a wait in the queue. */
  acquire(use: Use): void {
    if (this.#tryToBegin(use)) return;
    if (this.#queue.size >= queueMax) return use.begin(null);
    const giveUp = (): void => void (this.#queue.delete(use) && use.begin(null));
    this.#queue.set(use, setTimeout(giveUp, this.#queueMs));
  }

  /** Frees the place of `use` at its instance, or in the queue if it still waits. */
  release(use: Use, target: Target | null): void {
    clearTimeout(this.#queue.get(use));
    this.#queue.delete(use);
    if (target?.[use.what].delete(use) === true) this.#serveQueue();
  }

  count(isError: boolean, latencyMs?: number): void {
    const counts = this.#counts;
    counts.requests++;
    if (isError) counts.errors++;
    if (latencyMs === undefined) return;
    const bucket = latencyBucket(Math.round(latencyMs));
    counts.latency[bucket] = (counts.latency[bucket] ?? 0) + 1;
  }

  /** Counts a request as waiting until the first call of what it returns. */
  awaitAnswer(): (isAnswered: boolean) => void {
    let isWaiting = true;
    this.#counts.waiting++;
    return (isAnswered) => {
      if (!isWaiting) return;
      isWaiting = false;
      this.#counts.waiting--;
      if (!isAnswered) this.#counts.unanswered++;
    };
  }

  #forget(target: Target): void {
    this.#targets.delete(keyOf(target));
    this.#serving = this.#serving.filter((other) => other !== target);
  }

  #serveQueue(): void {
    for (const [use, timer] of this.#queue) {
      if (!this.#tryToBegin(use)) return;
      clearTimeout(timer);
      this.#queue.delete(use);
    }
  }

  /**
   * Chooses an instance by round robin. One that has failed is tried again only when all have. Returns false if all are busy, so that `use`
   * must wait. Otherwise `use.begin` has been called, with null if there is no instance at all.
   */
  #tryToBegin(use: Use): boolean {
    const untried = use.failed.size === 0 ? this.#serving : this.#serving.filter((target) => !use.failed.has(target));
    const targets = untried.length > 0 ? untried : this.#serving;
    const limit = use.what === "requests" && this.#concurrency > 0 ? this.#concurrency : Infinity;
    for (let left = targets.length; left > 0; left--) {
      const target = targets[this.#turn++ % targets.length];
      if (target === undefined || target.requests.size >= limit) continue;
      target[use.what].add(use);
      use.begin(target);
      return true;
    }
    if (targets.length === 0) use.begin(null);
    return targets.length === 0;
  }
}
