/**
 * The auctions of one workload within a batch, which is all that one log entry decides. For each instance that needs a node:
 *
 * 1. The tenant's quota, the room for growing replicas and the machine's network are checked. If one refuses, no node is considered.
 * 2. The field is chosen: the only node that can take the instance; or else the node where it has room already, if that one bids; or else
 *    all asked nodes. A *field* is the set of asked nodes that could run the workload if they had room.
 * 3. Each node of the field is barred, lacks room, or bids. The best bid wins: first by the fewest siblings in its spread domain, then by
 *    its score (auction/rank.ts), which counts its room and its load.
 * 4. The winner gets the placement, or becomes the successor of an instance that still runs (auction-award.ts).
 *
 * After a failure the caller may try `preempt`. The rows do not show the batch's own events yet, so the batch's ledger holds what is
 * reserved, with the placements made so far. The batch's `effort` counts the work done, so that the caller can limit it.
 *
 * An instance's *own room* is what the ledger has reserved for the instance itself: its running placement while it seeks a successor, and
 * its successor's room once it has stopped. So is the growth of its volumes that any successor holds. Own room and own ports count as free
 * in the instance's auction.
 */
import type { Selection } from "../../workloads/auction/commands.ts";
import { AuctionFailed, AuctionWon, type Bid, type Tally } from "../../workloads/auction/events.ts";
import { bidOrder, firstTurnOf, rankBids } from "../../workloads/auction/rank.ts";
import { isUnheard, Tallies, type Reason } from "../../workloads/auction/reasons.ts";
import { auctions } from "../../workloads/auction/state.ts";
import { workloadMayWaitForTrial } from "../../workloads/auction/trial-wait.ts";
import { loadFormula } from "../../workloads/bid/load.ts";
import { bidVersion, plus, type Reservation, type Room } from "../../workloads/bid/protocol.ts";
import { computeScore, type NoBid } from "../../workloads/bid/score.ts";
import type { NicOffer } from "../../workloads/network/allocate.ts";
import { specWithDisks } from "../../workloads/placement/disks.ts";
import { placementId, type Placement } from "../../workloads/placement/state.ts";
import type { Pool } from "../../workloads/pool/events.ts";
import { poolRules } from "../../workloads/pool/state.ts";
import { needsIn } from "../../workloads/secret/needs.ts";
import { fixedPortKeys } from "../../workloads/spec/fixed-ports.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { successorId, successors } from "../../workloads/successor/state.ts";
import { Awards, findLostPlacement } from "./auction-award.ts";
import type { Batch } from "./batch.ts";
import { buildBid, failureWithoutBidders, type Bidder, type Field } from "./bidders.ts";
import { isStateful } from "../plan/careful-update.ts";
import { findCandidate, ineligibility } from "../../workloads/placement/eligibility.ts";
import type { Instance, Workload } from "../../workloads/placement/instances.ts";
import { charged, reservationIn } from "../../workloads/capacity/ledger.ts";
import { findKeptNode, fitsInto, isLackOfRoom, lowestScore, withKeptDisk } from "./own-room.ts";
import { ownRoomOf, preferredNodeOf, type PendingInstance } from "../plan/pending-instance.ts";
import { cheapestEviction } from "./preemption.ts";
import { findReplicaShortage } from "./replica-growth.ts";
import { isSpotBarred } from "./spot-bar.ts";
import { Spread, spreadKeyOf } from "./spread.ts";
import { findSuccessor } from "../plan/succession.ts";
import { quotaExcess } from "../../workloads/capacity/tenant-quota.ts";
import { listGrowingVolumes, withoutFormerDrivers, type Claimant } from "../../storage/claim/volume-claims.ts";
import { roomOfGroup } from "../../storage/claim/volume-group.ts";
import { isGrowing, sumGrowth, sumHeldGrowth } from "../../workloads/capacity/volume-growth.ts";
import { findGroupBar, withGroupDetail } from "./group-auction.ts";
import { listBackupNeeds } from "../../workloads/placement/backup-needs.ts";
import { narrowToBackupNodes } from "./backup-field.ts";
import { findDiskBar } from "./new-volumes.ts";

/** Why an auction has failed. Its `bidders` are those that lacked only room. `awaitsTrial` is false once that wait is over. */
export type Failure = Field;

/** The fields of a pending instance that can bar a node. */
type Contender = Pick<PendingInstance, "node" | "avoid" | "seeks" | "replaces" | "held" | "group" | "diskRequest">;

/** The result of scoring one field for one instance. */
interface Bidding {
  readonly field: Field;
  /** The ten best bids, the winner's first. */
  readonly bids: Bid[];
  /** The nodes that nothing bars, and that have no room. Only these are tried in a preemption. */
  readonly shortOfRoom: readonly Bidder[];
  /** Why each asked node is not among the `bids`. */
  readonly others: readonly Tally[];
}

/** The most instances that one preemption stops. Further ones follow when these have stopped. */
const victimsMax = 100;

export class WorkloadAuction {
  readonly #batch: Batch;
  readonly #workload: Workload;
  readonly #spec: WorkloadSpec;
  readonly #poolRules: Pool;
  /** The room of one instance, without its volumes. */
  readonly #reservation: Reservation;
  /** The capabilities that each instance needs of its node. */
  readonly #needs: readonly string[];
  /** The node's ports that each instance takes, such as "80/tcp". */
  readonly #fixedPorts: readonly string[];
  readonly #spread: Spread;
  readonly #compareBids: (a: Bid, b: Bid) => number;
  readonly #firstTurn: number;
  /** The nodes that were asked. */
  readonly #selection: Selection;
  /** The field of all instances that have no needs of their own. */
  readonly #sharedField: Field;
  readonly #awards: Awards;

  constructor(batch: Batch, workload: Workload, instances: readonly Instance[], selection: Selection, spread?: Spread) {
    const { world } = batch;
    const { spec } = workload.row;
    this.#batch = batch;
    this.#workload = workload;
    this.#spec = spec;
    this.#poolRules = poolRules(world, spec.constraints.pool);
    this.#reservation = reservationIn(world, spec.template);
    this.#needs = needsIn(world, spec, workload.id);
    this.#fixedPorts = fixedPortKeys(spec.template.ports);
    // For the spread, an instance counts where it is going to be: on its successor's node, or else on that of its newest active placement.
    const positions = instances.flatMap((instance) => findSuccessor(world, workload, instance) ?? instance.active[0] ?? []);
    this.#spread = spread ?? new Spread(world, spreadKeyOf(spec), positions);
    this.#compareBids = bidOrder(workload.id);
    this.#firstTurn = firstTurnOf(workload.id);
    this.#selection = selection;
    this.#awards = new Awards(batch, workload, this.#reservation, this.#fixedPorts);
    // Workloads with the same constraints and needs share one field.
    const likeness = JSON.stringify([spec.constraints, this.#needs]);
    this.#sharedField = batch.sharedField(selection, likeness, () => this.#buildField(selection, this.#needs));
  }

  /** The auction for an instance that is to run an earlier revision. Both auctions count the same siblings. */
  forRelease(release: Workload | undefined): WorkloadAuction {
    return release === undefined ? this : new WorkloadAuction(this.#batch, release, [], this.#selection, this.#spread);
  }

  /**
   * Auctions one instance. Returns null when the instance is placed, or has got a successor. With `isPatient`, the auction fails while the
   * node where the instance has room has not been heard, so that a later batch can have that node's bid.
   */
  place(pending: PendingInstance, isPatient: boolean): Failure | null {
    this.#chargeOwnRoom(pending, -1);
    const failure = this.#auction(pending, isPatient);
    // Only a new placement takes over the room that the instance has.
    if (failure !== null || pending.seeks === "successor") this.#chargeOwnRoom(pending, 1);
    return failure;
  }

  /** Ranks the targets for a live migration of `source`, which takes volumes of this `room` along. Nothing is placed or reserved. */
  rankTargets(source: Placement, needs: readonly string[], room: Room) {
    const seeker = {
      constraints: this.#spec.constraints,
      needs: listBackupNeeds(this.#batch.world, this.#spec),
      source: source.row.node,
      isPatient: false,
    };
    const field = narrowToBackupNodes(this.#batch, this.#buildField(this.#selection, needs), seeker);
    // The instance must not count as its own sibling.
    this.#spread.add(source.row.node, -1);
    const contender: Contender = { node: undefined, avoid: [], seeks: "placement", replaces: undefined };
    const { bids, others } = this.#scoreField(field, contender, plus(source.row.reservation, room));
    return { ...this.#nextRecord(field.asked, others), ...recordOfLoad(field), bids };
  }

  /**
   * Makes room after a failed auction, if the pool allows preemption: orders less important instances to stop, and holds their room against
   * the rest of the batch. The instance itself is placed by a later auction. Returns why the instance waits, or null if nothing was done.
   * Without `mayEvict` nobody is stopped, but the room of instances that are stopping already is still held.
   */
  preempt(pending: PendingInstance, { bidders, awaitsTrial }: Failure, mayEvict: boolean): Reason | null {
    if (!this.#poolRules.preemption) return null;
    const { world, stopped } = this.#batch;
    const reservation = this.#roomToFind(pending);
    for (const { account } of bidders) this.#batch.effort += account.instances;
    const claim = { reservation, priority: this.#spec.priority, rules: this.#poolRules, stopped };
    this.#chargeOwnRoom(pending, -1);
    // A victim's priority is at least 10 lower, and daemons and instances that stay are never victims. The node whose victims are the least
    // important is the cheapest.
    const eviction = cheapestEviction(world, bidders, claim);
    this.#chargeOwnRoom(pending, 1);
    if (eviction === undefined) return null;
    // A node that is still in its trial may have room.
    if ((!mayEvict || awaitsTrial) && eviction.victims.length > 0) return null;

    const node = eviction.bidder.name;
    for (const victim of eviction.victims.slice(0, victimsMax))
      this.#batch.stop(victim, { reason: "preempted", by: this.#workload.id });
    this.#reserve(node, reservation, reservation);
    this.#spread.add(node);
    return { reason: "preemption", detail: `instances on ${node} are stopping to make room` };
  }

  recordFailure(asked: number, others: readonly Tally[]): void {
    this.#batch.add(AuctionFailed.of(this.#workload.id, this.#nextRecord(asked, others)));
  }

  /** The caller has taken the instance's own room out of the ledger. */
  #auction(pending: PendingInstance, isPatient: boolean): Failure | null {
    const nodeDemand = this.#demandOf(pending, "node");
    const tenantDemand = this.#demandOf(pending, "tenant");
    const overQuota = this.#checkQuota(pending, tenantDemand);
    // An instance that needs no more than the placement which it replaces keeps that room on `keptNode`, even if the tenant is over its quota
    // or the node is overcommitted. The update makes neither worse.
    const keptNode = findKeptNode(this.#batch.world, this.#spec, pending, [nodeDemand, tenantDemand]);
    if (overQuota !== null && keptNode === undefined) return failureWithoutBidders(overQuota);
    // An instance that is down starts all the same.
    const shortage = pending.seeks === "successor" ? findReplicaShortage(this.#batch, this.#claimantOf(pending)) : null;
    if (shortage !== null) return failureWithoutBidders(shortage);
    const nic = this.#offerNic(pending);
    if (nic !== undefined && "reason" in nic) return failureWithoutBidders(nic);

    // The instance must not count as its own sibling. It is counted again on the winner, or where it was if nobody wins.
    const formerNode = (pending.held ?? pending.replaces)?.row.node;
    this.#spread.add(formerNode, -1);
    // An instance whose tenant is over its quota may have only the room that it keeps, so no other node is considered.
    const contender = overQuota === null ? pending : { ...pending, node: keptNode };
    const { field, bids, shortOfRoom, others } = this.#collectBids(contender, this.#roomToFind(pending), keptNode, isPatient);
    const winnerName = bids[0]?.[0];
    const winner = field.bidders.find(({ name }) => name === winnerName);
    this.#spread.add(winner?.name ?? formerNode);
    if (winner === undefined) {
      const reasons = withGroupDetail(pending.group, others);
      return { asked: field.asked, bidders: shortOfRoom, others: reasons, awaitsTrial: this.#waitsForTrial(field) };
    }

    // The choice of a successor places nothing, and leaves no record of its bids.
    if (pending.seeks === "successor" && pending.replaces !== undefined) {
      this.#awards.chooseSuccessor(pending.replaces, this.#claimantOf(pending), winner, pending.group);
      return null;
    }
    const placement = placementId(this.#workload.id, pending.slot, this.#batch.bits);
    const record = this.#nextRecord(field.asked, others);
    this.#batch.add(AuctionWon.of(this.#workload.id, { ...record, ...recordOfLoad(field), placement, bids }));
    this.#awards.place(placement, record.n, pending, this.#claimantOf(pending), winner, nic);
    this.#reserve(winner.name, nodeDemand, tenantDemand);
    return null;
  }

  /** Why the tenant's quota cannot hold the instance, or null. */
  #checkQuota(pending: PendingInstance, demand: Reservation): Reason | null {
    const { tenant } = this.#spec;
    if (tenant === undefined || this.#hasShareOfQuota(pending, demand)) return null;
    const { world, ledger } = this.#batch;
    const withInstance = charged(ledger.account("tenant", tenant), demand);
    // The entry that places the instance stops its placement on a lost node, so that placement does not count.
    const lost = findLostPlacement(world, pending);
    return quotaExcess(world, tenant, lost === undefined ? withInstance : charged(withInstance, lost.row.reservation, -1));
  }

  /**
   * A successor keeps its share of a quota that was lowered after its choice, because the instance stops for it. If its node cannot load the
   * inputs, the next choice takes over that share.
   */
  #hasShareOfQuota(pending: PendingInstance, demand: Reservation): boolean {
    const { seeks, slot, held } = pending;
    const { world } = this.#batch;
    const successor = seeks === "successor" ? world.get(successors, successorId(this.#workload.id, slot)) : held;
    if (successor === undefined) return false;
    const { reservation, growingVolumes = [] } = successor.row;
    const share = plus(withKeptDisk(reservation, pending, growingVolumes), sumGrowth(world, growingVolumes, "tenant"));
    return fitsInto(share, demand);
  }

  /** The addresses for a bridged machine, or why it can have none. They are taken only when the instance is placed. */
  #offerNic({ slot }: PendingInstance): NicOffer | Reason | undefined {
    const { vm } = this.#spec.template;
    if (vm === undefined) return undefined;
    return this.#batch.nics.offer(`${this.#workload.id}.${slot}`, this.#spec.tenant ?? null, vm);
  }

  /** The node where the instance has room already wins if it bids at all, since it has the instance's files. Otherwise all nodes compete. */
  #collectBids(pending: PendingInstance, demand: Reservation, keptNode: string | undefined, isPatient: boolean): Bidding {
    // An instance is pinned to a node as its daemon, by its volumes, or because it stays there.
    if (pending.node !== undefined) return this.#scoreField(this.#fieldOfNode(pending.node, pending), pending, demand, keptNode);

    const preferredNode = this.#findPreferredNode(pending);
    if (preferredNode !== undefined) {
      // A successor's node was chosen for the whole group, whose other members hold their own room and ports there.
      const contender = pending.held === undefined ? pending : withoutGroup(pending);
      const bidding = this.#scoreField(
        this.#fieldOfNode(preferredNode, pending),
        contender,
        this.#roomToFind(contender),
        keptNode,
      );
      if (bidding.bids.length > 0) return bidding;
      // A node that was late or not asked may bid in the next batch.
      if ((isPatient && bidding.others.some(isUnheard)) || this.#waitsForTrial(bidding.field)) return bidding;
    }
    const field = pending.needs.length === 0 ? this.#sharedField : this.#buildField(this.#selection, this.#needsOf(pending));
    const needs = listBackupNeeds(this.#batch.world, this.#spec, pending.group?.members);
    const seeker = { constraints: this.#spec.constraints, needs, source: pending.replaces?.row.node, isPatient };
    const narrowed = narrowToBackupNodes(this.#batch, field, seeker);
    let bidding = this.#scoreField(narrowed, pending, demand, keptNode);
    // An instance that has lost its node must not stay down for the sake of its backups.
    const isDown = pending.seeks === "placement" && pending.serial > 1;
    if (isDown && narrowed !== field && bidding.bids.length === 0) bidding = this.#scoreField(field, pending, demand, keptNode);
    // Nor does it stay down for the default spread.
    const mayWaitForSpread = !isDown || this.#spec.spread !== undefined;
    // A trial outlasts a bid. Without this wait, a new node would get none of the work that is first offered to it.
    const waits = (isPatient && field.awaitsTrial) || (mayWaitForSpread && this.#mayCrowdNeedlessly(bidding, isPatient));
    return waits ? { ...bidding, bids: [], shortOfRoom: [] } : bidding;
  }

  /**
   * No instance joins a sibling only because other nodes have not ended their trials. An instance with data keeps its node, so it also
   * waits for nodes that are slow, as new agents are.
   */
  #mayCrowdNeedlessly({ field, bids: [best], others }: Bidding, isPatient: boolean): boolean {
    const [, , siblings = 0] = best ?? [];
    return siblings > 0 && (this.#waitsForTrial(field) || (isPatient && isStateful(this.#spec) && others.some(isUnheard)));
  }

  #waitsForTrial({ awaitsTrial }: Field): boolean {
    const { world, now } = this.#batch;
    return awaitsTrial && workloadMayWaitForTrial(world.get(auctions, this.#workload.id), now);
  }

  /** The node of the instance's own room or files, unless that node is off duty, is out of contact, or no longer matches the constraints. */
  #findPreferredNode(pending: PendingInstance): string | undefined {
    const name = preferredNodeOf(pending);
    if (name === undefined) return undefined;
    const node = findCandidate(this.#batch.world, name);
    if (node === undefined || ineligibility(node, this.#spec.constraints) !== null) return undefined;
    // An update lets all nodes compete for an instance that shares its spread domain with a sibling. The default spread moves nothing.
    if (pending.seeks === "successor" && this.#spec.spread !== undefined && this.#spread.countAt(node) > 0) return undefined;
    return node.name;
  }

  #fieldOfNode(node: string, pending: PendingInstance): Field {
    return this.#buildField({ nodes: [node], others: [] }, this.#needsOf(pending));
  }

  #buildField(selection: Selection, needs: readonly string[]): Field {
    return this.#batch.buildField(selection, this.#spec.constraints, needs);
  }

  #scoreField(field: Field, contender: Contender, demand: Reservation, keptNode?: string): Bidding {
    const validBids = new Array<Bid>();
    const shortOfRoom = new Array<Bidder>();
    const tallies = new Tallies(field.others);
    // Other fields serve one auction only, and the score of a `keptNode` holds for one instance only.
    const keptBids = field === this.#sharedField && keptNode === undefined ? this.#batch.keptBids(field, demand) : undefined;
    const { diskRequest } = contender;
    for (const bidder of field.bidders) {
      const siblings = this.#spread.countAt(bidder);
      let bar = this.#findBar(bidder, siblings, contender);
      if (diskRequest !== undefined) bar ??= findDiskBar(this.#batch, bidder, diskRequest, demand);
      if (bar !== null) {
        tallies.add(bar);
        continue;
      }
      const kept = keptBids?.find(bidder, siblings);
      if (kept !== undefined) {
        validBids.push(kept);
        continue;
      }
      const score = this.#scoreBidder(bidder, demand, keptNode);
      if (typeof score === "number") {
        const bid = buildBid(bidder, score, siblings, field.busy);
        keptBids?.keep(bidder, siblings, bid);
        validBids.push(bid);
      } else {
        tallies.add(score.detail === undefined ? score : { ...score, detail: `${bidder.name}: ${score.detail}` });
        shortOfRoom.push(bidder);
      }
    }
    const bids = rankBids(validBids, this.#compareBids, this.#firstTurn + this.#batch.nextAuctionNumber);
    if (validBids.length > bids.length) tallies.add({ reason: "outbid" }, validBids.length - bids.length);
    this.#batch.effort += field.bidders.length;
    return { field, bids, shortOfRoom, others: tallies.list() };
  }

  /** The node's score against the ledger, or what the node lacks. An overcommitted `keptNode` still bids, with the lowest score. */
  #scoreBidder({ name, offer, account, profile }: Bidder, demand: Reservation, keptNode: string | undefined): number | NoBid {
    const score = computeScore(demand, { offer, reserved: account.reserved, limits: profile.limits }, this.#poolRules);
    if (typeof score === "number") return score;
    return name === keptNode && isLackOfRoom(score) ? lowestScore : score;
  }

  /** Why the node may not have the instance whatever room it has, or null. `siblings` are the workload's instances in its spread domain. */
  #findBar(bidder: Bidder, siblings: number, contender: Contender): Reason | null {
    // A pinned instance has no other node. An instance that has stopped because its successor's node was ready may have no other either.
    const isBoundToNode = contender.node !== undefined || contender.held?.row.node === bidder.name;
    const hostBar = isBoundToNode ? null : barOfChangingHost(bidder);
    if (hostBar !== null) return hostBar;
    const mayAvoidSpot = bidder.spotVendor !== undefined && !isBoundToNode;
    if (mayAvoidSpot && isSpotBarred(this.#batch.world, bidder, this.#workload.id, this.#spec, contender.group))
      return { reason: "spot", detail: bidder.name };
    // An instance avoids, among others, the nodes that have just refused it, and the node that it was asked to leave.
    if (contender.avoid.includes(bidder.name)) return { reason: "avoided" };
    if (siblings > 0 && this.#spec.spread?.strict === true) return { reason: "spread" };
    const portBar = this.#findPortBar(bidder.name, contender);
    if (portBar !== null || contender.group === undefined) return portBar;
    return findGroupBar(this.#batch, contender.group, bidder.name);
  }

  #findPortBar(node: string, contender: Contender): Reason | null {
    if (this.#fixedPorts.length === 0) return null;
    const { ledger } = this.#batch;
    const ownRoom = ownRoomOf(contender);
    const ownPorts = (ownRoom?.node === node && ownRoom.ports) || [];
    for (const port of this.#fixedPorts) {
      if (!ownPorts.includes(port) && ledger.isPortTaken(node, port, ownPorts))
        return { reason: "port", detail: `another instance has ${port}` };
      if (ledger.isEntrancePort(node, port)) return { reason: "port", detail: `the entrance has ${port}` };
    }
    return null;
  }

  /** The instance, with the standalone volumes that are attached to it added to its spec. */
  #claimantOf({ slot }: PendingInstance): Claimant {
    const spec = specWithDisks(this.#batch.world, `${this.#workload.id}.${slot}`, this.#spec);
    return { workload: this.#workload.id, slot, spec };
  }

  /** The workload's needs, without the drivers that the instance's volumes have migrated from, and the instance's own needs. */
  #needsOf(pending: PendingInstance): readonly string[] {
    return [...withoutFormerDrivers(this.#batch.world, this.#claimantOf(pending), this.#needs), ...pending.needs];
  }

  /** The instance's reservation, and what its new and growing volumes add to this account. */
  #demandOf(pending: PendingInstance, account: "node" | "tenant"): Reservation {
    const { world } = this.#batch;
    const growing = listGrowingVolumes(world, this.#claimantOf(pending));
    if (growing.length === 0) return this.#reservation;
    return plus(withKeptDisk(this.#reservation, pending, growing), sumGrowth(world, growing, account));
  }

  /** The first instance of a group needs a node on which the others fit too. Their room is reserved when they are placed. */
  #roomToFind(pending: PendingInstance): Reservation {
    return pending.group === undefined ? this.#demandOf(pending, "node") : roomOfGroup(this.#batch.world, pending.group);
  }

  /** Takes the instance's own room out of the ledger (-1), or puts it back (1). */
  #chargeOwnRoom(pending: PendingInstance, times: 1 | -1): void {
    this.#chargeHeldGrowth(pending, times);
    const ownRoom = ownRoomOf(pending);
    if (ownRoom === undefined) return;
    const { ledger } = this.#batch;
    ledger.charge("node", ownRoom.node, ownRoom.reservation, times);
    if (ownRoom.tenant !== undefined) ledger.charge("tenant", ownRoom.tenant, ownRoom.reservation, times);
  }

  /** Whichever user of a volume is placed first enlarges it, and so takes the room that any of them holds for that. */
  #chargeHeldGrowth(pending: PendingInstance, times: 1 | -1): void {
    const { world, ledger } = this.#batch;
    const wanted = pending.held?.row.growingVolumes ?? listGrowingVolumes(world, this.#claimantOf(pending));
    const growing = wanted.filter((volume) => isGrowing(world, volume));
    if (growing.length === 0) return;
    for (const { id } of growing) this.#batch.effort += world.countBy(successors, "volume", id);
    const node = pending.node ?? ownRoomOf(pending)?.node;
    if (node !== undefined) ledger.grow("node", node, sumHeldGrowth(world, growing, "node", node), times);
    const { tenant } = this.#spec;
    if (tenant !== undefined) ledger.grow("tenant", tenant, sumHeldGrowth(world, growing, "tenant", tenant), times);
  }

  /** Holds room, quota and ports against the later auctions of the batch. */
  #reserve(node: string, nodeDemand: Reservation, tenantDemand: Reservation): void {
    const { ledger } = this.#batch;
    ledger.charge("node", node, nodeDemand);
    if (this.#spec.tenant !== undefined) ledger.charge("tenant", this.#spec.tenant, tenantDemand);
    for (const port of this.#fixedPorts) ledger.takePort(node, port);
  }

  /** The fields that every record of an auction has. Each call takes the batch's next auction number. */
  #nextRecord(asked: number, others: readonly Tally[]) {
    return {
      n: this.#batch.nextAuctionNumber++,
      formula: bidVersion,
      revision: this.#workload.row.revision,
      resources: this.#spec.template.resources,
      asked,
      others,
    };
  }
}

const withoutGroup = ({ group: _group, ...alone }: PendingInstance): PendingInstance => alone;

const recordOfLoad = ({ busy }: Field) => busy && { formula: loadFormula, busy };

/** A node that installs its role, has a full disk or tries a new system takes only the instances that are bound to it. */
function barOfChangingHost({ name, lacksRole, hasFullDisk, isOnTrial }: Bidder): Reason | null {
  if (lacksRole === true) return { reason: "role", detail: `see: aether bundle status ${name}` };
  if (hasFullDisk === true) return { reason: "disk-full", detail: name };
  if (isOnTrial === true) return { reason: "trial" };
  return null;
}
