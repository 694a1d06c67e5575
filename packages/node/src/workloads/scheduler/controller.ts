/**
 * The leader's controller of workloads: plans those that a change concerns, and holds one batch of auctions at a time. A plan compares a
 * workload's instances with its declaration. It yields events to record, vacancies (instances that need a node, and go to auction),
 * departures (virtual machines to migrate) and obstacles (why an instance cannot be auctioned).
 */
import { CompleteEvacuation } from "@aether/core/internal/cluster/agent/commands";
import { findDeregistrationEnd, isEvacuated } from "@aether/core/internal/cluster/agent/drain";
import { whyDrainWaits } from "@aether/core/internal/storage/drbd/drain";
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { Outcome } from "@aether/core/internal/workloads/auction/commands";
import { auctions } from "@aether/core/internal/workloads/auction/state";
import { nodeClasses } from "@aether/core/internal/metal/objects/state";
import { isSettled } from "@aether/core/internal/cluster/generation/state";
import type { Command } from "@aether/core/internal/kernel/command";
import {
  changedIds,
  reviewEach,
  skipSweepsFor,
  subjectsOf,
  type Subjects,
  type Wakeup,
} from "@aether/core/internal/kernel/controller";
import type { Table, World } from "@aether/core/internal/kernel/world";
import { isOpen, migrations } from "@aether/core/internal/migration/vm/state";
import { isActive, placements } from "@aether/core/internal/workloads/placement/state";
import { requestMigration } from "@aether/core/internal/migration/vm/request";
import { planWorkload } from "@aether/core/internal/scheduling/plan/plan";
import { successors } from "@aether/core/internal/workloads/successor/state";
import { tenants } from "@aether/core/internal/workloads/tenant/state";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { ReconcileWorkload } from "@aether/core/internal/workloads/workload/commands";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import type { Clock } from "@aether/raft/internal/types";
import type { ControllerContext, NodeController, Reconciler } from "../../cluster/runner/controller.ts";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";
import { BatchAnnouncement, limits } from "./announcement.ts";
import { Candidates } from "./candidates.ts";
import { AuctionQueue, type Entry } from "./queue.ts";
import { Stragglers } from "./outage-grace.ts";
import { hasOpenMoves } from "@aether/core/internal/migration/volume/drain";
import { volumeMigrations } from "@aether/core/internal/migration/volume/state";
import { whyDrainAwaitsStandby } from "@aether/core/internal/storage/standby/maintenance";

export interface AuctionPorts {
  readonly timers: Pick<Clock, "now">;
  /** Resolves by the question's deadline, with the replies that came in time. */
  readonly askAgents: (question: Question) => Promise<readonly Reply[]>;
}

export type SchedulerPorts = AuctionPorts & { readonly liveness: { readonly isUnsure: boolean } };

/** Instances that one pass plans before it lets the member do other work. */
const plannedMax = 5_000;
/** The pause after a batch that changed nothing, and after one that the store refused. */
const idleMs = 20;
const refusedMs = 200;
/** The most workloads that join every batch because they wait for room which they have preempted. */
const holdingMax = 8;
/** A plan reads all of a workload's instances, so a large one is not planned for each receipt. */
const largeInstances = 100;
const pauseMsPerInstance = 0.1;
/** The scheduler looks at each change of these nouns. A change of any other noun that it has read repeats the queued auctions. */
const inspectedNouns = new Set(
  [workloads, auctions, agents, placements, successors, migrations, volumeMigrations, volumeJobs].map(({ name }) => name),
);

export const workloadController = (ports: SchedulerPorts): NodeController => ({
  name: "workloads",
  start: (context) => new Scheduler(context, ports),
});

class Scheduler implements Reconciler {
  readonly #context: ControllerContext;
  readonly #ports: SchedulerPorts;
  readonly #world: World;
  readonly #candidates: Candidates;
  readonly #queue = new AuctionQueue();
  readonly #stragglers = new Stragglers();
  /** Workloads to plan. */
  readonly #dirty = new Set<string>();
  /** Workloads whose command is in flight. They are planned again after it. */
  readonly #reconciling = new Set<string>();
  /** Large workloads, and when they may be planned again. */
  readonly #paused = new Map<string, number>();
  /** Workloads with an obstacle, and the cluster time at which it ends by itself. */
  readonly #blocked = new Map<string, number>();
  /** Infinity while a batch is under way. */
  #nextBatchAt = -Infinity;
  /** What a batch threw. The next pass throws it, so that the runner logs it and backs off. */
  readonly #errors: unknown[] = [];

  constructor(context: ControllerContext, ports: SchedulerPorts) {
    this.#world = context.world;
    this.#ports = ports;
    this.#context = context;
    this.#candidates = new Candidates(context.world);
  }

  reconcile(wakeup: Wakeup, now: number): readonly Command[] {
    if (this.#errors.length > 0) throw this.#errors.pop();
    const { outdated, review } = subjectsOf(this.#world, wakeup, [workloads]);
    this.#mark(outdated);
    this.#noticeNodes(wakeup);
    this.#noticeRoom(wakeup);
    this.#noticeReturns(wakeup, now);
    const evacuations = this.#evacuations(now);
    for (const [name, until] of this.#blocked) if (until <= now && this.#blocked.delete(name)) this.#dirty.add(name);
    this.#plan(review, now);
    for (const until of this.#blocked.values()) this.#context.wakeIn(until - now);
    if (this.#nextBatchAt === Infinity) return evacuations;
    const waitMs = Math.max(this.#nextBatchAt, this.#queue.nextDue()) - this.#ports.timers.now();
    if (waitMs > 0) this.#context.wakeIn(waitMs);
    else void this.#holdBatch();
    return evacuations;
  }

  #noticeNodes(wakeup: Wakeup): void {
    const changed = reviewEach(this.#world, wakeup, [agents], (name) => (this.#candidates.refresh(name) ? [name] : []));
    if (changed.length === 0) return;
    // The wait for stragglers is in no row.
    this.#mark([...this.#blocked.keys()]);
    this.#queue.capacityChanged();
  }

  /** Makes the queued auctions due if the nodes may now bid differently. Bids are in no row, so the queue also repeats them by a timer. */
  #noticeRoom(wakeup: Wakeup): void {
    const world = this.#world;
    const changed = ({ name }: { readonly name: string }) => changedIds(wakeup, name);
    const rowsOf = <Row>(table: Table<Row>) =>
      changed(table)
        .flatMap((id) => world.get(table, id) ?? [])
        .map(({ row }) => row);
    const freeing = rowsOf(placements).filter((row) => !isActive(row));
    for (const { node } of freeing) this.#candidates.prefer(node);
    const hasFreedRoom =
      freeing.length > 0 ||
      changed(successors).some((id) => world.get(successors, id) === undefined) ||
      changed(migrations).some((id) => !isOpen(world.get(migrations, id)?.row ?? { phase: "aborted" })) ||
      rowsOf(volumeMigrations).some(({ phase }) => phase === "aborted" || phase === "discarding") ||
      rowsOf(volumeJobs).some(({ task, endedAt }) => task.kind === "drill" && endedAt !== null);
    // Only the rule that picks the winners reads these. A noun that is missing here waits for the queue's timer.
    for (const { name } of [volumes, nodeClasses, tenants]) wakeup.subscriptions?.followChanges(name);
    const changedNouns = new Set(Array.from(wakeup.changed, (thing) => thing.slice(0, thing.indexOf("/"))));
    // What is read outside a plan is read again by each pass or each auction.
    skipSweepsFor(wakeup, changedNouns);
    const hasOtherTerms = [...changedNouns].some((noun) => !inspectedNouns.has(noun));
    if (hasFreedRoom || hasOtherTerms) this.#queue.capacityChanged();
  }

  /**
   * When the first of several lost nodes returns, the work of the others waits a little: that node would win all of it, although it may
   * still run there.
   */
  #noticeReturns(wakeup: Wakeup, now: number): void {
    const nodes = wakeup.sweep ? Array.from(this.#world.all(agents), ({ id }) => id) : changedIds(wakeup, agents.name);
    if (!this.#stragglers.notice(this.#world, nodes, now)) return;
    // None is auctioned before it is planned again.
    const queued = [...this.#queue.names()];
    this.#mark(queued);
    for (const name of queued) this.#queue.delete(name);
  }

  #mark(names: readonly string[]): void {
    for (const name of names) this.#dirty.add(name);
  }

  /** When a draining node's last instance has stopped and its volumes have moved, its agent is told to carry nothing. */
  #evacuations(now: number): readonly Command[] {
    const draining = isSettled(this.#world) ? this.#world.by(agents, "has", "evacuation").map(({ id }) => id) : [];
    return draining
      .filter((node) => isEvacuated(this.#world, node) && !hasOpenMoves(this.#world, node, now))
      .filter((node) => (whyDrainWaits(this.#world, node) ?? whyDrainAwaitsStandby(this.#world, node)) === null)
      .filter((node) => this.#hasLeftBalancers(node, now))
      .map((node) => CompleteEvacuation.of(node, {}));
  }

  #hasLeftBalancers(node: string, now: number): boolean {
    const waitMs = findDeregistrationEnd(this.#world, node) - now;
    if (waitMs > 0) this.#context.wakeIn(waitMs);
    return waitMs <= 0;
  }

  #plan(review: Subjects["review"], now: number): void {
    const time = this.#ports.timers.now();
    for (const [name, until] of this.#paused) {
      if (until <= time) this.#paused.delete(name);
      else this.#context.wakeIn(until - time);
    }
    const { wake, continuePass = wake } = this.#context;
    let planned = 0;
    for (const name of this.#dirty) {
      if (planned >= plannedMax) return continuePass();
      if (this.#reconciling.has(name) || this.#paused.has(name)) continue;
      this.#dirty.delete(name);
      this.#blocked.delete(name);
      const workload = this.#world.get(workloads, name);
      if (workload === undefined) {
        this.#queue.delete(name);
        continue;
      }
      const {
        instances,
        events,
        vacancies,
        departures,
        obstacles,
        againAt = Infinity,
      } = review(name, () => planWorkload(this.#world, workload, now));
      planned += 1 + instances.length;
      if (instances.length > largeInstances) this.#paused.set(name, time + instances.length * pauseMsPerInstance);
      const waitsUntil = this.#stragglers.waitOf(vacancies, now) ?? Infinity;
      this.#queue.put(workload, waitsUntil < Infinity ? [] : vacancies);
      if (obstacles.length > 0 || Math.min(againAt, waitsUntil) < Infinity)
        this.#blocked.set(name, Math.min(againAt, waitsUntil, ...obstacles.map(({ until = Infinity }) => until)));
      if (events.length > 0) void this.#submit(name, ReconcileWorkload.of(name, {}), now);
      else if (departures[0] !== undefined) void this.#submit(name, requestMigration(departures[0], "drain"), now);
    }
  }

  /** Passes do not wait for this. A command that is refused or changes nothing blocks the workload for `refusedMs`. */
  async #submit(name: string, command: Command, now: number): Promise<void> {
    this.#reconciling.add(name);
    const answer = await this.#context.submit(command);
    this.#reconciling.delete(name);
    if (!answer.ok || !answer.changed) this.#blocked.set(name, now + refusedMs);
    // The command has asked for a migration. Its operation changes no row that wakes the workload, and another instance may have to follow.
    else if (command.type !== ReconcileWorkload.type) this.#dirty.add(name);
    if (answer.ok) this.#context.wake();
    else this.#context.wakeIn(refusedMs);
  }

  /** The workloads that wait for room which they have preempted. */
  #holding(): readonly string[] {
    return this.#world
      .by(auctions, "reason", "preemption")
      .slice(0, holdingMax)
      .map(({ id }) => id);
  }

  /** Holds the auctions that are due: asks the nodes for bids, submits their answers, and tells the queue what came of each. */
  async #holdBatch(): Promise<void> {
    const isRetryByTimer = this.#queue.nextDue() > -Infinity;
    if (!isRetryByTimer) this.#context.noteWork?.("an auction");
    this.#nextBatchAt = Infinity;
    const announcement = new BatchAnnouncement(this.#world, this.#candidates);
    const entries = new Array<Entry>();
    let outcome: Outcome = { served: 0, undecided: [] };
    let restMs: number = refusedMs;
    try {
      for (const entry of this.#queue.due(this.#ports.timers.now(), this.#holding(), limits.lots)) {
        if (announcement.isFull) break;
        announcement.add(entry.workload, entry.vacancies, entry.tries, this.#queue.begin(entry, this.#ports.timers.now()));
        entries.push(entry);
      }
      this.#candidates.asked(announcement.nodes);
      const replies = await this.#ports.askAgents(announcement.question());
      const answer = await this.#context.submit(announcement.command(replies, this.#ports.liveness.isUnsure));
      if (answer.ok) {
        outcome = answer.answer as Outcome;
        restMs = answer.changed ? 0 : idleMs;
      }
    } catch (error) {
      this.#errors.push(error);
    }
    const now = this.#ports.timers.now();
    const holding = this.#holding();
    for (const [at, entry] of entries.entries()) {
      const decided = holding.includes(entry.workload.id) ? "preempting" : "decided";
      const result = outcome.undecided.includes(at) ? "undecided" : decided;
      // Only the first `served` workloads had room in the log's entry.
      this.#queue.end(entry, at >= outcome.served ? "unserved" : result, now);
    }
    // A plan may have changed with what others reserved, such as the room in its tenant's quota.
    this.#mark(entries.slice(0, outcome.served).map(({ workload }) => workload.id));
    this.#nextBatchAt = now + restMs;
    this.#context.wake();
  }
}
