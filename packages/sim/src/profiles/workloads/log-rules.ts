/** What must hold of workloads in the committed log, evaluated after each entry. */
import { hash } from "node:crypto";
import type { AuctionEvent, AuctionWon, Bid } from "@aether/core/internal/workloads/auction/events";
import type { PlacementEvent, PlacementStopOrdered } from "@aether/core/internal/workloads/placement/events";
import { placements } from "@aether/core/internal/workloads/placement/state";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import type { SuccessorRow } from "@aether/core/internal/workloads/successor/state";
import type { WorkloadEvent, WorkloadRunDue } from "@aether/core/internal/workloads/workload/events";
import { workloads, type WorkloadRow } from "@aether/core/internal/workloads/workload/state";
import type { Scene } from "../cluster/agents/scene.ts";
import { hold } from "../../checks/violation.ts";
import {
  allSuccessors,
  hasQuotaFor,
  idsOf,
  mayOverlap,
  memoryOf,
  countOutages,
  placed,
  serves,
  slotsOf,
  takesWork,
  wanted,
  type Placed,
} from "./rows.ts";
import { hasProgram, periodMs, roomOf } from "./specs.ts";

export type WorkEvent = AuctionEvent | PlacementEvent | WorkloadEvent;

export class LogRules {
  readonly #scene: Scene;
  /** The last and the next due time of the only scheduled job. `open`: the run of the last one has neither ended nor been called off. */
  #due = { last: 0, next: 0, open: false };
  /** The successors before the entry that is evaluated. */
  #earlierSuccessors: readonly SuccessorRow[] = [];

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  committed(index: number, events: readonly WorkEvent[]): void {
    // The auction of a migration is written at its commit, when its bids are old.
    const isMigration = events.some(({ type }) => type === "PlacementMigrated");
    for (const event of events) {
      if (event.type === "AuctionWon" && !isMigration) this.#won(event);
      else if (event.type === "PlacementMade") this.#made(this.#placement(event.id));
      else if (event.type === "PlacementStopOrdered") this.#stopped(event);
      else if (event.type === "WorkloadRunDue") this.#runDue(event);
      else if (event.type === "WorkloadScheduled") this.#due = { ...this.#due, next: event.next, open: false };
      else if (event.type === "WorkloadRunEnded") this.#runEnded(event.id);
      if ("others" in event) for (const { reason } of event.others) this.#scene.count(`reason.${reason}`);
    }
    const successors = allSuccessors(this.#scene.rows);
    for (const successor of successors) if (successor.chosen.index === index) this.#chosen(successor);
    this.#earlierSuccessors = successors;
    // The rest checks nothing. It counts the entries in which one instance fills a node while another finds no memory.
    const isFull = (node: string): boolean => memoryOf(placed(this.#scene.rows, { node, ended: null })) === roomOf(node);
    const isShort = events.some((one) => one.type === "AuctionFailed" && one.others.some(({ reason }) => reason === "memory"));
    if (isShort && events.some((one) => one.type === "PlacementMade" && isFull(one.node))) this.#scene.count("lastGigabytes");
  }

  #won({ id, placement, bids }: typeof AuctionWon.Type): void {
    const { node } = this.#placement(placement);
    const best = bids.toSorted((a, b) => (rankKey(id, a) < rankKey(id, b) ? -1 : 1))[0];
    const why = (): string => `${placement} goes to ${node}: ${JSON.stringify(bids)}`;
    hold(best === bids[0] && best?.[0] === node, "a winner follows from its bids", why);
    const [program] = this.#specOf(id).template.command;
    hold(
      bids.every(([name]) => takesWork(this.#scene.rows, name) && hasProgram(name, program)),
      "only fit nodes bid",
      why,
    );
    if (bids[1]?.[1] === best[1]) this.#scene.count("ties");
    for (const [, score, , , , , term] of bids) {
      if (term === undefined) continue;
      const [room] = term;
      hold(score <= room && 100 * score >= 55 * room, "load lowers a bid by at most 45 %", why);
      if (score < room) this.#scene.count("bids.loweredByLoad");
    }
  }

  #chosen({ replaces, node, revision, reservation }: SuccessorRow): void {
    const replaced = this.#placement(replaces);
    // An update keeps the room of the placement that it replaces, on that node, whatever the quota is by now.
    const keepsRoom = replaced.node === node && reservation.memoryBytes <= replaced.reservation.memoryBytes;
    const hasQuota = hasQuotaFor(this.#scene.rows, this.#specOf(replaced.workload), replaced);
    // A node that cannot load the update passes its share on to the next one.
    const inheritsShare = this.#earlierSuccessors.some(
      (earlier) => earlier.replaces === replaces && earlier.revision === revision,
    );
    hold(keepsRoom || inheritsShare || hasQuota, "no auction exceeds a quota", () => `the successor of ${replaces}`);
  }

  #made({ id, workload, slot, node, run, reservation }: Placed): void {
    const { rows } = this.#scene;
    const spec = this.#specOf(workload);
    const onNode = placed(rows, { node, ended: null });
    // A node takes at most one placement with fixed ports.
    const fits = memoryOf(onNode) <= roomOf(node) && onNode.filter(({ ports }) => ports !== undefined).length <= 1;
    hold(fits, "no node is overbooked", () => `${node} has ${idsOf(onNode)}`);
    const before = placed(rows, { workload, slot }).at(-2);
    // The quota was checked when the successor was chosen, and may have been lowered since.
    const successor = this.#earlierSuccessors.find(({ replaces }) => replaces.startsWith(`${workload}.${slot}.`));
    const keepsRoom = successor !== undefined && reservation.memoryBytes <= successor.reservation.memoryBytes;
    hold(keepsRoom || hasQuotaFor(rows, spec, this.#placement(id)), "no auction exceeds a quota", () => id);
    const all = placed(rows, { workload, slot, ...(mayOverlap(spec) ? wanted : { ended: null }) });
    // An instance of a service may have its old and its new placement at once, unless it is a singleton or has volumes.
    const most = mayOverlap(spec) && spec.type === "service" ? 2 : 1;
    hold(all.length <= most, "an instance has no placement too many", () => idsOf(all));
    if (all.length === 2) this.#scene.count("overlaps");
    const wasDone = before?.ended === "succeeded" && before.stop === null && before.report?.state.run === run && !before.retired;
    hold(!wasDone, "what has succeeded does not run again", () => `${id} follows ${before?.id}`);
  }

  #stopped({ id, reason, by }: typeof PlacementStopOrdered.Type): void {
    const { rows, cluster } = this.#scene;
    const placement = this.#placement(id);
    const spec = this.#specOf(placement.workload);
    this.#scene.count(`stop.${reason}`);
    if (by !== undefined) {
      const isWeaker = spec.type !== "daemon" && spec.priority + 10 <= this.#specOf(by).priority;
      hold(
        isWeaker && cluster.plan.workloads?.preemption === true,
        "only lower priorities are preempted",
        () => `${id} by ${by}`,
      );
    }
    if ((reason === "updated" || reason === "moved") && spec.type === "service" && serves(rows, placement)) {
      const down = countOutages(rows, placement.workload, slotsOf(spec));
      hold(down <= spec.maxUnavailable, "updates and moves keep the budget", () => `with ${id}, ${down} are down`);
      this.#madeBeforeBreak(placement, spec);
    }
  }

  /** A drain, a restore of a volume and a move that is under way may stop an instance without a successor. */
  #madeBeforeBreak({ id, workload, slot, node }: Placed, { template }: WorkloadSpec): void {
    const { rows } = this.#scene;
    const isAlone = placed(rows, { workload, slot, ended: null }).length === 1;
    if (!isAlone || !takesWork(rows, node) || template.volumes.length > 0) return;
    const hasSuccessor = allSuccessors(rows).some(({ replaces }) => replaces === id);
    hold(hasSuccessor, "an instance stops only when its successor has a node", () => id);
    this.#scene.count("successors");
  }

  #runDue({ dueAt, next }: typeof WorkloadRunDue.Type): void {
    const before = this.#due;
    const isNext = dueAt === before.next && dueAt > before.last && next === dueAt + periodMs && !before.open;
    hold(isNext, "each due time has one run", () => `${dueAt}, then ${next}, after ${JSON.stringify(before)}`);
    this.#due = { last: dueAt, next, open: true };
  }

  #runEnded(workload: string): void {
    const { spec, run } = this.#rowOf(workload);
    const hasRun = (slot: string): boolean =>
      placed(this.#scene.rows, { workload, slot, run }).some(({ ended }) => ended === "succeeded" || ended === "failed");
    hold(slotsOf(spec).every(hasRun), "a run ends after all its instances", () => `run ${run} of ${workload}`);
    if (spec.schedule !== undefined) this.#due.open = false;
  }

  #placement(id: string): Placed {
    return { ...this.#scene.rows.get(placements, id)?.row, id } as Placed;
  }

  #rowOf(workload: string): WorkloadRow {
    return this.#scene.rows.get(workloads, workload)?.row as WorkloadRow;
  }

  #specOf(workload: string): WorkloadSpec {
    return this.#rowOf(workload).spec;
  }
}

/**
 * A text that sorts bids in the order of docs/concepts/scheduling.md: the lowest wins. Adding 5,000 gives all numbers four digits, so that
 * they compare as text. The hash breaks ties.
 */
const rankKey = (workload: string, [node, score, siblings, margin, neighbours, wear]: Bid): string =>
  [siblings, -score, -(margin ?? -999), neighbours, wear ?? 999].map((value) => 5_000 + value).join() +
  hash("sha256", workload + node);
