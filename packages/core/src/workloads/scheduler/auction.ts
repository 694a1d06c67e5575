/**
 * The auctions of one workload within a batch, which is all that one log entry decides. For each instance that needs a node it scores the
 * bidders, and places it on the best. A field is the set of asked nodes that could run the workload if they had room. The batch's ledger
 * holds what is reserved, with the placements made so far, and its `effort` counts the work done, to limit it.
 */
import type { Selection } from "../auction/commands.ts";
import { AuctionFailed, AuctionWon, type Bid, type Tally } from "../auction/events.ts";
import { bidOrder, keepBest } from "../auction/rank.ts";
import { isUnheard, Tallies, type Reason } from "../auction/reasons.ts";
import { bidVersion, noReservation, plus, type Reservation, type Room } from "../bid/protocol.ts";
import { computeScore } from "../bid/score.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import { cutOffChooser } from "../placement/cut-off.ts";
import { attachedDisks, specWithDisks } from "../placement/disks.ts";
import { PlacementMade } from "../placement/events.ts";
import { placementId, type Placement } from "../placement/state.ts";
import type { Pool } from "../pool/events.ts";
import { poolRules } from "../pool/state.ts";
import { tenants } from "../tenant/state.ts";
import { needsIn } from "../secret/needs.ts";
import { isSingleton } from "../spec/lease.ts";
import { templateFeatureLevel } from "../spec/feature-level.ts";
import { portKey } from "../spec/needs.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import type { Batch } from "./batch.ts";
import { buildBid, type Bidder, type Field } from "./bidders.ts";
import { findCandidate, ineligibility, placementPresence } from "./eligibility.ts";
import { isExclusive, type Instance, type Workload } from "./instances.ts";
import { charged, excessOver, reservationIn } from "./ledger.ts";
import { findKeptNode, isLackOfRoom, lowestScore } from "./own-room.ts";
import { quotaExcess } from "./tenant-quota.ts";
import { cheapestEviction } from "./preemption.ts";
import { Spread } from "./spread.ts";
import { canLoadInputs, findSuccessor, listInputs } from "./succession.ts";
import { SuccessorChosen, SuccessorReleased } from "../successor/events.ts";
import { successorId, successors } from "../successor/state.ts";
import { ownRoomOf, type PendingInstance } from "./pending-instance.ts";
import { claimedIds, claimEvents, reboundOf, volumeDemand, withoutFormerDrivers, type Claimant } from "./volume-claims.ts";
import type { NicOffer } from "../network/allocate.ts";

/** Why an auction has failed. Its `bidders` are those that lacked only room. */
export type Failure = Field;

type Contender = Pick<PendingInstance, "node" | "avoid" | "seeks" | "replaces" | "held">;

/** The most instances that one preemption stops. Further ones follow when these have stopped. */
const victimsMax = 100;

export class WorkloadAuction {
  readonly #batch: Batch;
  readonly #workload: Workload;
  readonly #spec: WorkloadSpec;
  readonly #rules: Pool;
  readonly #reservation: Reservation;
  readonly #needs: readonly string[];
  readonly #ports: readonly string[];
  readonly #spread: Spread;
  readonly #order: (a: Bid, b: Bid) => number;
  readonly #field: Field;
  readonly #selection: Selection;
  readonly #whenCutOff: ReturnType<typeof cutOffChooser>;

  constructor(batch: Batch, workload: Workload, instances: readonly Instance[], selection: Selection) {
    const { spec } = workload.row;
    this.#batch = batch;
    this.#workload = workload;
    this.#spec = spec;
    this.#rules = poolRules(batch.world, spec.constraints.pool);
    this.#reservation = reservationIn(batch.world, spec.template);
    this.#needs = needsIn(batch.world, spec, workload.id);
    this.#ports = spec.template.ports.flatMap(({ host, protocol }) => (host === undefined ? [] : portKey(host, protocol)));
    this.#spread = new Spread(
      batch.world,
      spec.spread?.by,
      instances.flatMap((instance) => findSuccessor(batch.world, workload, instance) ?? instance.active[0] ?? []),
    );
    this.#selection = selection;
    this.#whenCutOff = cutOffChooser(batch.world, workload);
    this.#order = bidOrder(workload.id);
    // Workloads with the same constraints and needs share one field.
    const likeness = JSON.stringify([spec.constraints, this.#needs]);
    this.#field = batch.sharedField(selection, likeness, () => this.#fieldOf(selection, this.#needs));
  }

  /** Null when it is placed, or has a successor. With `isPatient` it waits for the bid of the node that it prefers. */
  place(pending: PendingInstance, isPatient = false): Failure | null {
    this.#chargeOwnRoom(pending, -1);
    const failure = this.#auction(pending, isPatient);
    // Only a new placement takes over the room that the instance has.
    if (failure !== null || pending.seeks === "successor") this.#chargeOwnRoom(pending, 1);
    return failure;
  }

  /** The ledger does not count the instance's own room meanwhile. */
  #auction(pending: PendingInstance, isPatient: boolean): Failure | null {
    const demand = this.#demandOf(pending, "node");
    const charge = this.#demandOf(pending, "tenant");
    const excess = this.#quotaExcess(pending, charge);
    const keptNode = findKeptNode(this.#batch.world, this.#spec, pending, [demand, charge]);
    if (excess !== null && keptNode === undefined) return { asked: 0, bidders: [], others: [{ ...excess, nodes: 0 }] };
    const wanted = this.#spec.template.vm?.network;
    const nic = wanted && this.#batch.nics.offer(`${this.#workload.id}.${pending.slot}`, this.#spec.tenant ?? null, wanted);
    if (nic !== undefined && "reason" in nic) return { asked: 0, bidders: [], others: [{ ...nic, nodes: 0 }] };
    // The instance must not count against the node where it is. It is counted again if nobody wins.
    const countedAt = (pending.held ?? pending.replaces)?.row.node;
    this.#spread.add(countedAt, -1);
    // Beyond the quota, only the room that it has is open to it.
    const contender = excess === null ? pending : { ...pending, node: keptNode };
    const { field, bids, short, others } = this.#collectBids(contender, demand, keptNode, isPatient);
    const winner = field.bidders.find(({ name }) => name === bids[0]?.[0]);
    this.#spread.add(winner?.name ?? countedAt);
    if (winner === undefined) return { asked: field.asked, bidders: short, others };
    if (pending.seeks === "successor" && pending.replaces !== undefined) {
      this.#chooseSuccessor(pending.replaces, winner);
      return null;
    }
    const placement = placementId(this.#workload.id, pending.slot, this.#batch.bits);
    const record = this.#record(field.asked, others);
    this.#batch.add(AuctionWon.of(this.#workload.id, { ...record, placement, bids }));
    this.#award(placement, record.n, pending, winner, nic);
    this.#reserve(winner.name, demand, charge);
    return null;
  }

  /** The record of an auction for a running instance, which takes volumes of this `room` along. It places nothing. */
  rankTargets(source: Placement, needs: readonly string[], room: Room) {
    const field = this.#fieldOf(this.#selection, needs);
    this.#spread.add(source.row.node, -1);
    const { bids, others } = this.#score(
      field,
      { node: undefined, avoid: [], seeks: "placement", replaces: undefined },
      plus(source.row.reservation, room),
    );
    return { ...this.#record(field.asked, others), bids };
  }

  /** Orders less important instances to stop, and holds their room against the rest of the batch. Null when that does not help. */
  preempt(pending: PendingInstance, { bidders }: Failure, mayEvict: boolean): Reason | null {
    if (!this.#rules.preemption) return null;
    const { world, stopped } = this.#batch;
    const reservation = this.#demandOf(pending, "node");
    for (const { account } of bidders) this.#batch.effort += account.instances;
    const claim = { reservation, priority: this.#spec.priority, rules: this.#rules, stopped };
    this.#chargeOwnRoom(pending, -1);
    const eviction = cheapestEviction(world, bidders, claim);
    this.#chargeOwnRoom(pending, 1);
    if (eviction === undefined || (!mayEvict && eviction.victims.length > 0)) return null;
    for (const victim of eviction.victims.slice(0, victimsMax))
      this.#batch.stop(victim, { reason: "preempted", by: this.#workload.id });
    this.#reserve(eviction.bidder.name, reservation);
    this.#spread.add(eviction.bidder.name);
    return { reason: "preemption", detail: `instances on ${eviction.bidder.name} are stopping to make room` };
  }

  recordFailure(asked: number, others: readonly Tally[]): void {
    this.#batch.add(AuctionFailed.of(this.#workload.id, this.#record(asked, others)));
  }

  /** The node where the instance has room already wins if it bids, since it has the instance's files. Otherwise all nodes compete. */
  #collectBids(pending: PendingInstance, demand: Reservation, keptNode: string | undefined, isPatient: boolean) {
    const bidsOf = (field: Field) => ({ field, ...this.#score(field, pending, demand, keptNode) });
    const fieldOfOne = (node: string): Field => this.#fieldOf({ nodes: [node], others: [] }, this.#needsOf(pending));
    if (pending.node !== undefined) return bidsOf(fieldOfOne(pending.node));
    const preferred = this.#preferredNode(pending);
    if (preferred !== undefined) {
      const own = bidsOf(fieldOfOne(preferred));
      if (own.bids.length > 0 || (isPatient && own.others.some(isUnheard))) return own;
    }
    return bidsOf(pending.needs.length === 0 ? this.#field : this.#fieldOf(this.#selection, this.#needsOf(pending)));
  }

  /** An update leaves an instance where it is, unless that node must be left, or the instance has siblings that it should spread from. */
  #preferredNode(pending: PendingInstance): string | undefined {
    const own = ownRoomOf(pending);
    const node = own && findCandidate(this.#batch.world, own.node);
    if (node === undefined || ineligibility(node, this.#spec.constraints) !== null) return undefined;
    return pending.seeks === "successor" && this.#spread.countAt(node) > 0 ? undefined : node.name;
  }

  #chargeOwnRoom(pending: PendingInstance, times: 1 | -1): void {
    const own = ownRoomOf(pending);
    if (own === undefined) return;
    this.#batch.ledger.charge("node", own.node, own.reservation, times);
    if (own.tenant !== undefined) this.#batch.ledger.charge("tenant", own.tenant, own.reservation, times);
  }

  #chooseSuccessor(replaces: Placement, { name: node, incarnation }: Bidder): void {
    const { world, ledger } = this.#batch;
    const { tenant } = this.#spec;
    const inputs = canLoadInputs(world, node) ? listInputs(this.#spec) : undefined;
    this.#batch.add(
      SuccessorChosen.of(successorId(this.#workload.id, replaces.row.slot), {
        replaces: replaces.id,
        node,
        incarnation,
        revision: this.#workload.row.revision,
        reservation: this.#reservation,
        ...(this.#ports.length > 0 && { ports: this.#ports }),
        ...(tenant !== undefined && { tenant }),
        ...(inputs && { inputs }),
      }),
    );
    const excess = excessOver(replaces.row.reservation, this.#reservation);
    if (node === replaces.row.node) ledger.grow("node", node, excess);
    else ledger.charge("node", node, this.#reservation);
    if (tenant !== undefined) ledger.grow("tenant", tenant, excess);
    for (const port of this.#ports) ledger.takePort(node, port);
  }

  #fieldOf({ nodes, others }: Selection, needs: readonly string[]): Field {
    const bidders = new Array<Bidder>();
    const tallies = new Tallies(others);
    // A bid says nothing about a need that its request did not name.
    const wasAnnounced = needs.every((need) => this.#batch.announced.has(need));
    for (const name of nodes) {
      const bidder = wasAnnounced ? this.#batch.bidders.admit(name, this.#spec.constraints, needs) : { reason: "not-asked" };
      if ("reason" in bidder) tallies.add(bidder);
      else bidders.push(bidder);
    }
    this.#batch.effort += nodes.length;
    return { asked: nodes.length, bidders, others: tallies.list() };
  }

  #score({ bidders, others }: Field, pending: Contender, demand: Reservation, keptNode?: string) {
    const bids = new Array<Bid>();
    const short = new Array<Bidder>();
    const tallies = new Tallies(others);
    let valid = 0;
    for (const bidder of bidders) {
      const { name, offer, account, profile } = bidder;
      const siblings = this.#spread.countAt(bidder);
      // An instance that has stopped on the word of its successor's node may have no other.
      const isBound = pending.node !== undefined || pending.held?.row.node === name;
      const bar = (isBound ? null : barOfChangingHost(bidder)) ?? this.#barOf(name, siblings, pending);
      const computed = computeScore(demand, { offer, reserved: account.reserved, limits: profile.limits }, this.#rules);
      const keepsRoom = name === keptNode && typeof computed !== "number" && isLackOfRoom(computed);
      const score = bar ?? (keepsRoom ? lowestScore : computed);
      if (typeof score === "number") {
        keepBest(bids, buildBid(bidder, score, siblings), this.#order);
        valid += 1;
      } else {
        tallies.add(bar === null && score.detail !== undefined ? { ...score, detail: `${name}: ${score.detail}` } : score);
        if (bar === null) short.push(bidder);
      }
    }
    if (valid > bids.length) tallies.add({ reason: "outbid" }, valid - bids.length);
    this.#batch.effort += bidders.length;
    return { bids, short, others: tallies.list() };
  }

  #barOf(node: string, siblings: number, pending: Contender): Reason | null {
    if (pending.avoid.includes(node)) return { reason: "avoided" };
    if (siblings > 0 && this.#spec.spread?.strict === true) return { reason: "spread" };
    const own = ownRoomOf(pending);
    for (const port of this.#ports) {
      const isOwn = own?.node === node && own.ports?.includes(port) === true;
      if (!isOwn && this.#batch.ledger.isPortTaken(node, port)) return { reason: "port", detail: `another instance has ${port}` };
      if (this.#batch.ledger.isEntrancePort(node, port)) return { reason: "port", detail: `the entrance has ${port}` };
    }
    return null;
  }

  #claimantOf = ({ slot }: PendingInstance): Claimant => ({
    workload: this.#workload.id,
    slot,
    spec: specWithDisks(this.#batch.world, `${this.#workload.id}.${slot}`, this.#spec),
  });

  #needsOf = (pending: PendingInstance): readonly string[] => [
    ...withoutFormerDrivers(this.#batch.world, this.#claimantOf(pending), this.#needs),
    ...pending.needs,
  ];

  #demandOf(pending: PendingInstance, of: "node" | "tenant"): Reservation {
    const room = volumeDemand(this.#batch.world, this.#claimantOf(pending), of);
    return room === noReservation ? this.#reservation : plus(this.#reservation, room);
  }

  /** The placement that is being replaced, if its node is lost or gone. The entry that places its successor orders it to stop. */
  #lostOf({ replaces }: PendingInstance): Placement | undefined {
    return replaces !== undefined && placementPresence(this.#batch.world, replaces.row) !== "present" ? replaces : undefined;
  }

  #quotaExcess(pending: PendingInstance, demand: Reservation): Reason | null {
    const { tenant } = this.#spec;
    if (tenant === undefined) return null;
    const held = charged(this.#batch.ledger.account("tenant", tenant), demand);
    const lost = this.#lostOf(pending);
    return quotaExcess(this.#batch.world, tenant, lost === undefined ? held : charged(held, lost.row.reservation, -1));
  }

  #record(asked: number, others: readonly Tally[]) {
    return {
      n: this.#batch.n++,
      formula: bidVersion,
      revision: this.#workload.row.revision,
      resources: this.#spec.template.resources,
      asked,
      others,
    };
  }

  #award(id: string, n: number, pending: PendingInstance, { name: node, incarnation }: Bidder, offer?: NicOffer): void {
    const { revision, run, dueAt } = this.#workload.row;
    const { serial, refusals } = pending;
    const { tenant, type } = this.#spec;
    const vlan = tenant === undefined ? null : (this.#batch.world.get(tenants, tenant)?.row.vlan ?? null);
    const generation = currentGeneration(this.#batch.world)?.generation ?? 1;
    // An older member would not tell the node that the job needs its lease.
    const singleton =
      (theCluster(this.#batch.world)?.row.featureLevel ?? 1) < 6 ? this.#spec.template.singleton : isSingleton(this.#spec);
    const lost = this.#lostOf(pending);
    const whenCutOff = this.#whenCutOff(node);
    const disks = attachedDisks(this.#batch.world, `${this.#workload.id}.${pending.slot}`);
    const rebound = reboundOf(this.#batch.world, this.#claimantOf(pending));
    if (lost !== undefined) this.#batch.stop(lost, { reason: "replaced" });
    const successor = successorId(this.#workload.id, pending.slot);
    if (this.#batch.world.get(successors, successor) !== undefined) this.#batch.add(SuccessorReleased.of(successor, {}));
    const claimant = this.#claimantOf(pending);
    for (const event of claimEvents(this.#batch.world, claimant, node)) this.#batch.add(event);
    for (const volume of claimedIds(claimant)) this.#batch.claimed.add(volume);
    for (const event of offer === undefined ? [] : this.#batch.nics.take(offer)) this.#batch.add(event);
    this.#batch.add(
      PlacementMade.of(id, {
        node,
        incarnation,
        n,
        serial,
        revision,
        run,
        workloadType: type,
        reservation: this.#reservation,
        ...(generation > 1 && { generation }),
        ...(this.#ports.length > 0 && { ports: this.#ports }),
        ...((singleton || isExclusive(this.#spec)) && { exclusive: true }),
        ...(singleton && { singleton }),
        ...(whenCutOff !== undefined && { whenCutOff }),
        ...(this.#spec.template.stay === true && { stay: true }),
        ...(templateFeatureLevel(this.#spec.template) > 3 && { level: templateFeatureLevel(this.#spec.template) }),
        ...(refusals > 0 && { refusals }),
        ...(dueAt !== null && { dueAt }),
        ...(tenant !== undefined && { tenant }),
        ...(vlan !== null && { vlan }),
        ...(offer && { nic: offer.nic }),
        ...(disks.length > 0 && { disks, exclusive: true, level: 6 }),
        ...(disks.length > 0 && !singleton && !isExclusive(this.#spec) && { exclusiveForDisks: true }),
        ...(rebound.length > 0 && { rebound }),
      }),
    );
  }

  #reserve(node: string, demand: Reservation, charge = demand): void {
    const { ledger } = this.#batch;
    ledger.charge("node", node, demand);
    if (this.#spec.tenant !== undefined) ledger.charge("tenant", this.#spec.tenant, charge);
    for (const port of this.#ports) ledger.takePort(node, port);
  }
}

/** A node that installs its role, has a full disk or tries a new system takes only the instances that can run nowhere else. */
function barOfChangingHost({ name, lacksRole, hasFullDisk, isOnTrial }: Bidder): Reason | null {
  if (lacksRole === true) return { reason: "role", detail: `see: aether bundle status ${name}` };
  if (hasFullDisk === true) return { reason: "disk-full", detail: name };
  return isOnTrial === true ? { reason: "trial" } : null;
}
