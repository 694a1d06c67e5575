/**
 * Gathers a batch of workloads into one request for bids, and turns the nodes' answers into the command that decides the auctions. A lot is
 * one workload's entry in the batch. A selection is the nodes that are asked for one set of constraints.
 *
 * A need is something that a node must confirm in its bid, such as that it can get a secret.
 */
import { sumReplicaGrowth } from "@aether/core/internal/scheduling/auction/replica-growth";
import { DecideAuctions, type Lot, type Selection } from "@aether/core/internal/workloads/auction/commands";
import {
  bidTopic,
  bidVersion,
  windowMs,
  type Announcement,
  type BidRequest,
  type BidRules,
} from "@aether/core/internal/workloads/bid/protocol";
import type { Command } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";
import { poolRules } from "@aether/core/internal/workloads/pool/state";
import type { Workload } from "@aether/core/internal/workloads/placement/instances";
import { reservationIn } from "@aether/core/internal/workloads/capacity/ledger";
import { preferredNodeOf, type PendingInstance } from "@aether/core/internal/scheduling/plan/pending-instance";
import { needsIn } from "@aether/core/internal/workloads/secret/needs";
import type { Constraints } from "@aether/core/internal/workloads/spec/spec";
import { listBackupNeeds } from "@aether/core/internal/workloads/placement/backup-needs";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";
import type { Candidates } from "./candidates.ts";
import { anyCloudDisk, driverNeed } from "@aether/core/internal/workloads/spec/storage";

/**
 * When one of these is reached, no further workload is added. All writes wait while the leader decides a batch and the members apply it,
 * and a workload costs them several times as much as a further instance. So `lots` is low.
 */
export const limits = { lots: 200, vacancies: 1_000, requests: 64, selections: 16, needs: 64, nodes: 512 };
/** A failure is recorded after so many auctions in which some node was not heard, besides those that it takes to ask all in turn. */
const patience = 4;

export class BatchAnnouncement {
  readonly lots: Lot[] = [];
  readonly nodes = new Set<string>();
  readonly #world: World;
  readonly #candidates: Candidates;
  /** Without duplicates: selections by the JSON of their constraints, and requests by their own JSON. */
  readonly #selections = new Map<string, Selection>();
  readonly #requests = new Map<string, BidRequest>();
  readonly #needs = new Set<string>();
  #pendingCount = 0;
  #withinMs = windowMs;
  #isFull = false;

  constructor(world: World, candidates: Candidates) {
    this.#world = world;
    this.#candidates = candidates;
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  /** `tries`: how often it has been announced as it is now. The batch gets the longest `withinMs` of its workloads. */
  add({ id, version, row: { spec } }: Workload, pending: readonly PendingInstance[], tries: number, withinMs: number): void {
    this.#withinMs = Math.max(this.#withinMs, withinMs);
    // If every pending instance is tied to its node, no other node needs to be asked.
    const selection = this.#select(pending.some(({ node }) => node === undefined) ? spec.constraints : null);
    const ofBackups = listBackupNeeds(this.#world, spec, pending[0]?.group?.members);
    const needs = [...needsIn(this.#world, spec, id), ...ofBackups, ...this.#addPinned(pending, tries)];
    if (pending.some(({ diskRequest }) => diskRequest !== undefined)) needs.push(driverNeed(anyCloudDisk));
    for (const { slot } of pending.filter(({ seeks }) => seeks === "successor"))
      for (const node of sumReplicaGrowth(this.#world, { workload: id, slot, spec }).keys()) this.nodes.add(node);
    const request = { pool: spec.constraints.pool, reservation: reservationIn(this.#world, spec.template), needs };
    this.#requests.set(JSON.stringify(request), request);
    for (const need of needs) this.#needs.add(need);
    const unasked = selection.others.find(({ reason }) => reason === "not-asked")?.nodes ?? 0;
    // A patient lot records no failure while some node has not been heard. A large pool is asked in turns, which takes that many more tries.
    const patient = tries < patience + unasked / Math.max(1, selection.nodes.length);
    this.lots.push({ workload: id, version, selection: [...this.#selections.values()].indexOf(selection), patient });
    this.#pendingCount += pending.length;
    this.#isFull =
      this.lots.length >= limits.lots ||
      this.#pendingCount >= limits.vacancies ||
      this.#requests.size >= limits.requests ||
      this.#selections.size >= limits.selections ||
      this.#needs.size >= limits.needs ||
      this.nodes.size >= limits.nodes + selection.nodes.length;
  }

  question(): Question {
    const requests = [...this.#requests.values()];
    const pools = Object.fromEntries(requests.map(({ pool }) => [pool, bidRulesOf(this.#world, pool)]));
    return {
      names: [...this.nodes],
      topic: bidTopic,
      body: { v: bidVersion, pools, requests } satisfies Announcement,
      withinMs: this.#withinMs,
    };
  }

  /** The command carries every asked node's answer, or null if it gave none. The rule picks the winners from them. */
  command(replies: readonly Reply[], isUnsure: boolean): Command {
    const heard = new Map(replies.map(({ name, body, fault }) => [name, fault ?? body]));
    const answers = Object.fromEntries(Array.from(this.nodes, (name) => [name, heard.get(name) ?? null]));
    const { lots } = this;
    return DecideAuctions.of(lots[0]?.workload ?? "", {
      lots,
      selections: [...this.#selections.values()],
      needs: [...this.#needs],
      answers,
      ...(isUnsure && { unsure: true }),
    });
  }

  #select(constraints: Constraints | null): Selection {
    const key = JSON.stringify(constraints);
    const known = this.#selections.get(key);
    if (known !== undefined) return known;
    const selection = constraints === null ? { nodes: [], others: [] } : this.#candidates.select(constraints);
    this.#selections.set(key, selection);
    for (const name of selection.nodes) this.nodes.add(name);
    return selection;
  }

  /**
   * Adds the nodes of instances that can run on only one node or prefer one, and returns the needs that apply to single instances. If
   * these exceed the limit, each try takes the next part.
   */
  #addPinned(pending: readonly PendingInstance[], tries: number): readonly string[] {
    const pinned = pending
      .map((each) => ({ node: each.node ?? preferredNodeOf(each), needs: each.needs }))
      .filter(({ node, needs }) => node !== undefined || needs.length > 0);
    const size = pinned.some(({ needs }) => needs.length > 0) ? limits.needs : limits.nodes;
    const start = (tries % Math.max(1, Math.ceil(pinned.length / size))) * size;
    const taken = pinned.slice(start, start + size);
    for (const { node } of taken) if (node !== undefined) this.nodes.add(node);
    return taken.flatMap(({ needs }) => needs);
  }
}

export function bidRulesOf(world: World, pool: string): BidRules {
  const { cpuOvercommit, memoryOvercommit, balloonOvercommit, hostReservePercent, weights } = poolRules(world, pool);
  return { cpuOvercommit, memoryOvercommit, balloonOvercommit, hostReservePercent, weights };
}
