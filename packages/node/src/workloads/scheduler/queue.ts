/** The workloads that wait for an auction, and when each is next. Times are those of the leader's monotonic clock. */
import { windowMs } from "@aether/core/internal/workloads/bid/protocol";
import { retryMs } from "@aether/core/internal/scheduling/workload/show";
import type { Workload } from "@aether/core/internal/workloads/placement/instances";
import type { PendingInstance } from "@aether/core/internal/scheduling/plan/pending-instance";

export interface Entry {
  readonly workload: Workload;
  readonly vacancies: readonly PendingInstance[];
  /** Infinity while it is being auctioned. */
  dueAt: number;
  tries: number;
  /** The period of retries in which it was last auctioned. */
  period: number;
}

interface Queued extends Entry {
  urgentBatchesLeft: number;
}

/**
 * How long each of the first tries waits for bids. An auction closes when all have answered, so a long window costs time only while a node
 * is late.
 */
const windowsMs = [1, 1, 2, 4, 8].map((times) => times * windowMs);
const periodOf = (now: number): number => Math.floor(now / retryMs);

/** While some node has not been heard, the next try waits this long for each try so far, up to the maximum. */
const unheardMs = 150;
const unheardMsMax = 500;

/** Another user of a volume can change the node and the needs. Bids count only if the announcement has named the present ones. */
const isSameRequest = (a: PendingInstance, b: PendingInstance | undefined): boolean =>
  a.slot === b?.slot && a.serial === b.serial && a.seeks === b.seeks && a.node === b.node && a.needs.join() === b.needs.join();

const samePendingInstances = (a: readonly PendingInstance[], b: readonly PendingInstance[]): boolean =>
  a.length === b.length && a.every((pending, at) => isSameRequest(pending, b[at]));

/** A failover goes ahead in so many batches at most, so that hopeless ones cannot hold up a round. */
const urgentBatchesMax = 5;

/** Whether an instance that has had a node is without one. The next run of a job is no failover. */
const isFailover = ({ row }: Workload, vacancies: readonly PendingInstance[]): boolean =>
  row.spec.type !== "job" && vacancies.some(({ seeks, serial }) => seeks === "placement" && serial > 1);

const priorityOf = ({ workload }: Entry): number => workload.row.spec.priority;

export class AuctionQueue {
  readonly #entries = new Map<string, Queued>();
  /**
   * The workloads that are left in this round. A round ends before the next begins, so that many hopeless workloads cannot starve those of
   * lower priority.
   */
  #round = new Set<string>();

  /** A workload is due at once unless it asks for the same as before. */
  put(workload: Workload, vacancies: readonly PendingInstance[]): void {
    const before = this.#entries.get(workload.id);
    if (vacancies.length === 0) return this.delete(workload.id);
    if (before?.workload.index === workload.index && samePendingInstances(before.vacancies, vacancies)) return;
    const urgentBatchesLeft = isFailover(workload, vacancies) ? urgentBatchesMax : 0;
    this.#entries.set(workload.id, { workload, vacancies, dueAt: -Infinity, tries: 0, period: 0, urgentBatchesLeft });
  }

  delete(name: string): void {
    this.#entries.delete(name);
    this.#round.delete(name);
  }

  names(): Iterable<string> {
    return this.#entries.keys();
  }

  /** Makes all due, also those whose auction is under way. */
  capacityChanged(): void {
    for (const entry of this.#entries.values()) entry.dueAt = -Infinity;
  }

  nextDue(): number {
    let next = Infinity;
    for (const { dueAt } of this.#entries.values()) next = Math.min(next, dueAt);
    return next;
  }

  /** For one batch, in the order of service. `holding` keep room that they have preempted, so they take part whenever others do. */
  due(now: number, holding: readonly string[]): readonly Entry[] {
    if (this.#round.size === 0)
      this.#round = new Set([...this.#entries].flatMap(([name, { dueAt }]) => (dueAt <= now ? name : [])));
    if (this.#round.size === 0) return [];
    const due = [...this.#entries.values()].filter(({ dueAt }) => dueAt <= now);
    const urgent = new Set(due.filter(({ urgentBatchesLeft }) => urgentBatchesLeft > 0));
    for (const entry of urgent) entry.urgentBatchesLeft -= 1;
    // A failover does not wait for the end of the round. More important workloads come with it, so that it cannot take their room.
    const lowest = [...urgent].reduce((least, entry) => Math.min(least, priorityOf(entry)), Infinity);
    const joining = due.filter((entry) => urgent.has(entry) || priorityOf(entry) > lowest).map(({ workload }) => workload.id);
    const urgencyOf = (entry: Queued): number => Number(urgent.has(entry));
    return [...new Set([...holding, ...this.#round, ...joining])]
      .flatMap((name) => this.#entries.get(name) ?? [])
      .toSorted((a, b) => priorityOf(b) - priorityOf(a) || urgencyOf(b) - urgencyOf(a) || a.workload.index - b.workload.index);
  }

  /** Returns how long its bids may take. A late node holds up all auctions, so later tries wait long only once in a period. */
  begin(entry: Entry, now: number): number {
    const isRetry = entry.period !== periodOf(now);
    entry.dueAt = Infinity;
    entry.period = periodOf(now);
    return windowsMs[entry.tries] ?? (isRetry ? Math.max(...windowsMs) : windowMs);
  }

  end(entry: Entry, result: "decided" | "preempting" | "undecided" | "unserved", now: number): void {
    if (result === "unserved") return void (entry.dueAt = -Infinity);
    this.#round.delete(entry.workload.id);
    // Retries share a batch. Apart, two workloads could each get the same half of a large pool for ever.
    const retryAt = (periodOf(now) + 1) * retryMs;
    entry.dueAt = Math.min(entry.dueAt, result === "undecided" ? now + Math.min(unheardMsMax, unheardMs * entry.tries) : retryAt);
    // A preempting workload's tries start over, so that one late answer from the node of its victims does not preempt further instances.
    entry.tries = result === "preempting" ? 0 : entry.tries + 1;
  }
}
