/** The workloads that wait for an auction, and when each is next. Times are those of the leader's monotonic clock. */
import { SortedSet } from "@aether/core/internal/kernel/sorted-set";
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
  /** Orders the workloads that one log entry has declared. */
  readonly arrival: number;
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

const byPrecedence = (a: Queued, b: Queued): number =>
  priorityOf(b) - priorityOf(a) || a.workload.index - b.workload.index || a.arrival - b.arrival;

const byDueTime = (a: Queued, b: Queued): number => (a.dueAt === b.dueAt ? a.arrival - b.arrival : a.dueAt - b.dueAt);

/** The entries are kept in order, so that a batch costs as much as it takes, however many workloads wait. */
export class AuctionQueue {
  readonly #entries = new Map<string, Queued>();
  readonly #schedule = new SortedSet(byDueTime);
  /**
   * The workloads that are left in this round. A round ends before the next begins, so that many hopeless workloads cannot starve those of
   * lower priority.
   */
  readonly #round = new SortedSet(byPrecedence);
  /** The entries that have urgent batches left. */
  readonly #failovers = new Set<Queued>();
  #arrivals = 0;

  /** A workload is due at once unless it asks for the same as before. */
  put(workload: Workload, vacancies: readonly PendingInstance[]): void {
    const before = this.#entries.get(workload.id);
    if (vacancies.length === 0) return this.delete(workload.id);
    if (before?.workload.index === workload.index && samePendingInstances(before.vacancies, vacancies)) return;
    const isInRound = before !== undefined && this.#round.has(before);
    this.delete(workload.id);
    const arrival = before?.arrival ?? this.#arrivals++;
    const urgentBatchesLeft = isFailover(workload, vacancies) ? urgentBatchesMax : 0;
    const entry = { workload, vacancies, dueAt: -Infinity, tries: 0, period: 0, arrival, urgentBatchesLeft };
    this.#entries.set(workload.id, entry);
    this.#schedule.add(entry);
    if (isInRound) this.#round.add(entry);
    if (urgentBatchesLeft > 0) this.#failovers.add(entry);
  }

  delete(name: string): void {
    const entry = this.#entries.get(name);
    if (entry === undefined) return;
    this.#entries.delete(name);
    this.#schedule.delete(entry);
    this.#round.delete(entry);
    this.#failovers.delete(entry);
  }

  names(): Iterable<string> {
    return this.#entries.keys();
  }

  /** Makes all due, also those whose auction is under way. */
  capacityChanged(): void {
    const firstResting = () => this.#schedule.first(({ dueAt }) => dueAt > -Infinity);
    for (let entry = firstResting(); entry !== undefined; entry = firstResting()) this.#reschedule(entry, -Infinity);
  }

  nextDue(): number {
    return this.#schedule.first(() => true)?.dueAt ?? Infinity;
  }

  /**
   * For one batch of at most `max` workloads, in the order of service. `holding` keep room that they have preempted, so they take part
   * whenever others do.
   */
  due(now: number, holding: readonly string[], max = Infinity): readonly Entry[] {
    if (this.#round.size === 0) for (const entry of this.#allDue(now)) this.#round.add(entry);
    if (this.#round.size === 0) return [];
    const urgent = new Set([...this.#failovers].filter(({ dueAt }) => dueAt <= now));
    // A failover does not wait for the end of the round. More important workloads come with it, so that it cannot take their room.
    const lowest = [...urgent].reduce((least, entry) => Math.min(least, priorityOf(entry)), Infinity);
    const moreImportant = urgent.size === 0 ? [] : this.#allDue(now).filter((entry) => priorityOf(entry) > lowest);
    const holders = holding.flatMap((name) => this.#entries.get(name) ?? []);
    const urgencyOf = (entry: Queued): number => Number(urgent.has(entry));
    const batch = [...new Set([...holders, ...this.#round.head(max), ...urgent, ...moreImportant])]
      .toSorted((a, b) => priorityOf(b) - priorityOf(a) || urgencyOf(b) - urgencyOf(a) || a.workload.index - b.workload.index)
      .slice(0, max);
    this.#countUrgentBatch(batch, urgent);
    return batch;
  }

  /** Returns how long its bids may take. A late node holds up all auctions, so later tries wait long only once in a period. */
  begin(entry: Entry, now: number): number {
    const isRetry = entry.period !== periodOf(now);
    this.#reschedule(entry, Infinity);
    entry.period = periodOf(now);
    return windowsMs[entry.tries] ?? (isRetry ? Math.max(...windowsMs) : windowMs);
  }

  end(entry: Entry, result: "decided" | "preempting" | "undecided" | "unserved", now: number): void {
    if (result === "unserved") return this.#reschedule(entry, -Infinity);
    const current = this.#entries.get(entry.workload.id);
    if (current !== undefined) this.#round.delete(current);
    // Retries share a batch. Apart, two workloads could each get the same half of a large pool for ever.
    const retryAt = (periodOf(now) + 1) * retryMs;
    const againAt = result === "undecided" ? now + Math.min(unheardMsMax, unheardMs * entry.tries) : retryAt;
    this.#reschedule(entry, Math.min(entry.dueAt, againAt));
    // A preempting workload's tries start over, so that one late answer from the node of its victims does not preempt further instances.
    entry.tries = result === "preempting" ? 0 : entry.tries + 1;
  }

  /**
   * A batch counts for the failovers that are in it. A batch that serves neither a failover nor the round counts for all of them, because
   * the more important workloads that they bring along could otherwise fill every batch.
   */
  #countUrgentBatch(batch: readonly Queued[], urgent: ReadonlySet<Queued>): void {
    const makesProgress = batch.some((entry) => urgent.has(entry) || this.#round.has(entry));
    const counted = makesProgress ? batch.filter((entry) => urgent.has(entry)) : urgent;
    for (const entry of counted) if (--entry.urgentBatchesLeft === 0) this.#failovers.delete(entry);
  }

  #allDue(now: number): readonly Queued[] {
    const due = new Array<Queued>();
    for (const entry of this.#schedule) {
      if (entry.dueAt > now) break;
      due.push(entry);
    }
    return due;
  }

  #reschedule(entry: Entry, dueAt: number): void {
    const current = this.#entries.get(entry.workload.id);
    // A plan has replaced or removed the entry during its auction.
    if (current !== entry) return;
    this.#schedule.delete(current);
    current.dueAt = dueAt;
    this.#schedule.add(current);
  }
}
