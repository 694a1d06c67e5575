/**
 * Runs the scheduler's plans and auctions on a stage until they rest. This file only plays the surviving nodes: they bid as they have just
 * done, stop what is ordered to stop, and take over the volumes that the rules give them.
 */
import { staleRouterTo } from "../../cluster/agent/port-reuse-horizon.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { planWorkload, type Plan } from "../../scheduling/plan/plan.ts";
import { findSuccessor, isPrimaryOff, promotion } from "../../storage/drbd/review.ts";
import { findDiskWithoutRoom } from "../../storage/failover/disk-set.ts";
import { userOfVolume } from "../../storage/failover/volume-failover.ts";
import { VolumePromoted, VolumePromotionOrdered } from "../../storage/volume/events.ts";
import { reviewReplica } from "../../storage/volume/replica-review.ts";
import { volumes, type Volume } from "../../storage/volume/state.ts";
import { DecideAuctions, type Outcome } from "../../workloads/auction/commands.ts";
import { AuctionWon } from "../../workloads/auction/events.ts";
import { placementPresence } from "../../workloads/placement/eligibility.ts";
import { PlacementAbandoned, PlacementStopOrdered } from "../../workloads/placement/events.ts";
import { placements } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { Stage } from "./stage.ts";
import { endPromotedStandby } from "../../storage/failover/with-standby.ts";
import { planDiskStep } from "../../migration/disk/move.ts";
import { MoveCloudDisks } from "../../migration/volume/commands.ts";
import { cloudDisks } from "../../storage/cloud-disk/state.ts";

export interface Bids {
  /** By node. Null for one that has not answered. */
  readonly answers: Readonly<Record<string, unknown>>;
  /** What the nodes were asked to check. */
  readonly needs: readonly string[];
  /** How many further nodes could have bid. */
  readonly unasked: number;
}

/** Effort is counted in scored bids. The member does nothing else during a play, so this is a part of what a batch of auctions may take. */
const effortMax = 40_000;
const effortOfInstance = 4;
const roundsMax = 32;

export class SchedulerPlay {
  readonly stage: Stage;
  /** The last plan of each workload that has taken part. */
  readonly plans = new Map<string, Plan>();
  /** False if a limit has ended the play. */
  isComplete = false;
  effort = 0;
  readonly #lostNodes: readonly string[];
  readonly #bids: Bids;
  /** The workloads that may still change, in the order of their auctions. */
  readonly #open: Set<string>;
  readonly #won: (typeof AuctionWon.Type)[] = [];

  constructor(stage: Stage, lostNodes: readonly string[], bids: Bids, displaced: readonly string[]) {
    this.stage = stage;
    this.#lostNodes = lostNodes;
    this.#bids = bids;
    this.#open = new Set(displaced);
  }

  run(): this {
    for (let round = 0; round < roundsMax && !this.isComplete && this.effort <= effortMax; round++) {
      const hasChanged = this.#plan() || this.#failOverVolumes() || this.#moveDisks() || this.#auction();
      this.isComplete = !hasChanged && this.effort <= effortMax;
    }
    return this;
  }

  /** True if each instance had a node for every instance that was placed. One of them is then left for it in any order. */
  get hasRoomInAnyOrder(): boolean {
    const isAllPlaced = [...this.plans.values()].every(({ vacancies }) => vacancies.length === 0);
    return isAllPlaced && this.#won.every((auction) => countBids(auction) >= this.#won.length);
  }

  get hasMetFullNode(): boolean {
    return this.#won.some(({ others }) => others.some(({ reason, shortBy }) => shortBy !== undefined || reason === "port"));
  }

  /** Each step returns whether it has changed something. */
  #plan(): boolean {
    const { world, now } = this.stage;
    let hasChanged = false;
    for (const id of this.#open) {
      this.effort += effortOfInstance * world.countBy(placements, "workload", id);
      const workload = world.get(workloads, id);
      if (workload === undefined || this.effort > effortMax) continue;
      const plan = planWorkload(world, workload, now);
      this.plans.set(id, plan);
      this.stage.apply(plan.events);
      this.#obeyStops(plan.events);
      if (plan.events.length > 0) hasChanged = true;
      else if (plan.vacancies.length + plan.obstacles.length === 0) this.#open.delete(id);
    }
    return hasChanged;
  }

  #failOverVolumes(): boolean {
    const lost = this.#lostNodes.flatMap((node) => this.stage.world.by(volumes, "kept", node));
    const events = lost.flatMap((volume) => (volume.row.drbd ? this.#handOver(volume) : this.#promoteReplica(volume)));
    this.stage.apply(events);
    return events.length > 0;
  }

  #moveDisks(): boolean {
    const { world, now } = this.stage;
    const disks = this.#lostNodes.flatMap((node) => world.by(cloudDisks, "node", node));
    const events = disks.flatMap(({ id }) => {
      const step = planDiskStep(world, id, now);
      const needs = step !== null && "lot" in step ? step.lot.needs : [];
      return this.stage.submit(MoveCloudDisks.of(id, { needs, answers: this.#bids.answers, isPatient: false })).events;
    });
    return events.length > 0;
  }

  #handOver(volume: Volume): readonly DomainEvent[] {
    const { world } = this.stage;
    const copy = findSuccessor(world, volume);
    const isFree = isPrimaryOff(world, volume.row) && userOfVolume(world, volume.id) === undefined;
    return copy !== undefined && isFree ? [promotion(world, volume.id, copy.node)] : [];
  }

  #promoteReplica(volume: Volume): readonly DomainEvent[] {
    const { world, now } = this.stage;
    if (findDiskWithoutRoom(world, volume) !== undefined) return [];
    const [order] = reviewReplica(world, volume, now);
    return order?.type === VolumePromotionOrdered.type
      ? [order, ...endPromotedStandby(world, volume), VolumePromoted.of(volume.id, {})]
      : [];
  }

  #auction(): boolean {
    const { world } = this.stage;
    const { answers, needs, unasked } = this.#bids;
    const vacanciesOf = (id: string) => this.plans.get(id)?.vacancies ?? [];
    const seekers = [...this.#open].filter((id) => vacanciesOf(id).length > 0).flatMap((id) => world.get(workloads, id) ?? []);
    if (seekers[0] === undefined) return false;
    const vacancies = seekers.flatMap(({ id }) => vacanciesOf(id));
    const nodes = Object.keys(answers).filter(
      (node) => !this.#lostNodes.includes(node) && staleRouterTo(world, node) === undefined,
    );
    this.effort += vacancies.length * nodes.length;
    if (this.effort > effortMax) return false;

    const { events, answer } = this.stage.submit(
      DecideAuctions.of(seekers[0].id, {
        lots: seekers.map(({ id, version }) => ({ workload: id, version, selection: 0, patient: false })),
        selections: [{ nodes, others: unasked === 0 ? [] : [{ reason: "not-asked", nodes: unasked }] }],
        // A node has the data of a volume only after its promotion, so no node was asked for it.
        needs: [...needs, ...vacancies.flatMap((vacancy) => vacancy.needs)],
        answers,
      }),
    );
    this.#obeyStops(events);
    for (const event of events) if (event.type === AuctionWon.type) this.#won.push(event as typeof AuctionWon.Type);
    return events.some(({ type }) => !type.startsWith("Auction")) || (answer as Outcome).served < seekers.length;
  }

  /** The victims of a preemption join the play here. */
  #obeyStops(events: readonly DomainEvent[]): void {
    const { world } = this.stage;
    for (const { type, id } of events) {
      const row = type === PlacementStopOrdered.type ? world.get(placements, id)?.row : undefined;
      if (row?.ended !== null || placementPresence(world, row) !== "present") continue;
      this.stage.apply([PlacementAbandoned.of(id, {})]);
      this.#open.add(row.workload);
    }
  }
}

const countBids = ({ bids, others }: typeof AuctionWon.Type): number =>
  bids.length + (others.find(({ reason }) => reason === "outbid")?.nodes ?? 0);
