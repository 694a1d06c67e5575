/** Adds the events of a won auction to its batch: a placement, or a successor. auction.ts has chosen the winner. */
import { agents, isKnownToLack } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";
import type { Reservation } from "../../workloads/bid/protocol.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import type { NicOffer } from "../../workloads/network/allocate.ts";
import { cutOffChooser } from "../../workloads/placement/cut-off.ts";
import { attachedDisks } from "../../workloads/placement/disks.ts";
import { PlacementMade } from "../../workloads/placement/events.ts";
import { chooseProcessUser } from "../../workloads/placement/process-user.ts";
import { templateFeatureLevel } from "../../workloads/spec/feature-uses.ts";
import { isSingleton } from "../../workloads/spec/lease.ts";
import { SuccessorChosen, SuccessorReleased, type WantedVolume } from "../../workloads/successor/events.ts";
import { successorId, successors } from "../../workloads/successor/state.ts";
import { tenants } from "../../workloads/tenant/state.ts";
import type { Batch } from "./batch.ts";
import type { Bidder } from "./bidders.ts";
import { placementPresence } from "../../workloads/placement/eligibility.ts";
import { isExclusive, type Workload } from "../../workloads/placement/instances.ts";
import { excessOver, heldBySuccessor } from "../../workloads/capacity/ledger.ts";
import type { PendingInstance } from "../plan/pending-instance.ts";
import { listInputs } from "../plan/succession.ts";
import { claimEvents, exclusiveIds, listGrowingVolumes, reboundOf, type Claimant } from "../../storage/claim/volume-claims.ts";
import type { Group } from "../../storage/claim/volume-group.ts";
import { findHeldSize, hasSeveralUsers, sumGrowth, sumHeldGrowth } from "../../workloads/capacity/volume-growth.ts";
import { placeOnDisk } from "./new-volumes.ts";
import { hasHomeNode } from "../../workloads/spec/node-folders.ts";
import { hasCloudDisk, type Placement } from "../../workloads/placement/state.ts";

/** The awards to the instances of one workload. */
export class Awards {
  readonly #batch: Batch;
  readonly #workload: Workload;
  readonly #reservation: Reservation;
  readonly #fixedPorts: readonly string[];
  readonly #chooseWhenCutOff: ReturnType<typeof cutOffChooser>;
  /** The feature level at which an agent knows all keys of the template. */
  readonly #agentLevel: number | undefined;
  readonly #processUser: ReturnType<typeof chooseProcessUser>;

  constructor(batch: Batch, workload: Workload, reservation: Reservation, fixedPorts: readonly string[]) {
    this.#batch = batch;
    this.#workload = workload;
    this.#reservation = reservation;
    this.#fixedPorts = fixedPorts;
    this.#chooseWhenCutOff = cutOffChooser(batch.world, workload);
    this.#agentLevel = templateFeatureLevel(workload.row.spec.template);
    this.#processUser = supports(batch.world, "processUsers") ? chooseProcessUser(batch.world, workload) : undefined;
  }

  /**
   * Places the instance, and in the same entry, before that: stops its placement on a lost node, releases its successor (whichever node has
   * won), orders its cloud disk, and claims its volumes and its addresses. The caller charges the ledger.
   */
  place(id: string, auctionNumber: number, pending: PendingInstance, instance: Claimant, winner: Bidder, nic?: NicOffer): void {
    const batch = this.#batch;
    const lost = findLostPlacement(batch.world, pending);
    if (lost !== undefined) batch.stop(lost, { reason: "replaced" });

    const successor = successorId(this.#workload.id, pending.slot);
    if (batch.world.get(successors, successor) !== undefined) batch.add(SuccessorReleased.of(successor, {}));

    const claimant = placeOnDisk(batch, instance, pending.diskRequest, winner.name);
    const claims = [...claimEvents(batch.world, claimant, winner.name)];
    for (const event of claims) batch.add(event);
    // The node that this instance has chosen for its group holds for all of the group's volumes.
    for (const volume of [...exclusiveIds(claimant, claims), ...(pending.group?.volumes.keys() ?? [])]) batch.claimed.add(volume);
    if (nic !== undefined) for (const event of batch.nics.take(nic)) batch.add(event);
    batch.add(this.#placementMade(id, auctionNumber, pending, claimant, winner, nic));
  }

  /** Lets the winner hold room and ports for an instance whose placement `replaces` runs on, and charges the ledger. */
  chooseSuccessor(replaces: Placement, claimant: Claimant, { name: node, incarnation }: Bidder, group: Group | undefined): void {
    const { world, ledger } = this.#batch;
    const { spec, revision } = this.#workload.row;
    const { tenant } = spec;
    // The inputs are the artifacts, image and secrets that the node loads ahead.
    const inputs = listInputs(spec);
    const growingVolumes = listGrowingVolumes(world, claimant);
    const room = { reservation: this.#reservation, ...(growingVolumes.length > 0 && { growingVolumes }) };
    this.#batch.add(
      SuccessorChosen.of(successorId(this.#workload.id, replaces.row.slot), {
        replaces: replaces.id,
        node,
        incarnation,
        revision,
        ...room,
        ...(this.#fixedPorts.length > 0 && { ports: this.#fixedPorts }),
        ...(tenant !== undefined && { tenant }),
        ...(inputs && { inputs }),
      }),
    );
    // The two placements never run together, so an account that holds the old one pays only for what the new one needs beyond it.
    const before = replaces.row.reservation;
    const heldOfNode = heldBySuccessor(world, room, "node");
    if (node === replaces.row.node) ledger.grow("node", node, excessOver(before, heldOfNode));
    else ledger.charge("node", node, heldOfNode);
    if (tenant !== undefined) ledger.grow("tenant", tenant, excessOver(before, heldBySuccessor(world, room, "tenant")));
    for (const port of this.#fixedPorts) ledger.takePort(node, port);
    const commonVolumes = growingVolumes.filter(hasSeveralUsers);
    this.#holdGrowthOnce(commonVolumes, "node", node);
    if (tenant !== undefined) this.#holdGrowthOnce(commonVolumes, "tenant", tenant);
    // The other users must see a new hold in the rows, or they would need the same room again, or choose another node for the group.
    const newlyHeld = growingVolumes.filter(({ id, sizeBytes }) => findHeldSize(world, id) < sizeBytes);
    for (const { id } of newlyHeld) this.#batch.claimed.add(id);
    for (const id of group?.volumes.keys() ?? []) this.#batch.claimed.add(id);
  }

  /** Charges the growth of these volumes, less what other successors hold of it. */
  #holdGrowthOnce(volumes: readonly WantedVolume[], index: "node" | "tenant", key: string): void {
    const { world, ledger } = this.#batch;
    ledger.grow(index, key, sumGrowth(world, volumes, index));
    ledger.grow(index, key, sumHeldGrowth(world, volumes, index, key), -1);
  }

  /** The event leaves out each field that has its default. placement/events.ts explains the fields. */
  #placementMade(
    id: string,
    auctionNumber: number,
    { slot, serial, refusals, fileHolders = [] }: PendingInstance,
    claimant: Claimant,
    { name: node, incarnation }: Bidder,
    nicOffer: NicOffer | undefined,
  ): DomainEvent {
    const { world } = this.#batch;
    const { spec, revision, run, dueAt } = this.#workload.row;
    const { tenant, template } = spec;
    const vlan = tenant === undefined ? null : (world.get(tenants, tenant)?.row.vlan ?? null);
    const generation = currentGeneration(world)?.generation ?? 1;
    const rebound = reboundOf(world, claimant);
    // Its disk may go on at another node, so only a receipt or a proof may end it. It needs no lease, since the proof is the vendor's.
    const followsDisk = hasCloudDisk({ rebound }) && !hasHomeNode(spec);
    const singleton = isSingleton(spec) || followsDisk;
    const isExclusiveBySpec = singleton || isExclusive(spec);
    const whenCutOff = this.#chooseWhenCutOff(node) ?? (followsDisk ? "run" : undefined);
    const disks = attachedDisks(world, `${this.#workload.id}.${slot}`);
    const takesFilesOf = fileHolders.at(-1)?.row.node === node ? fileHolders.filter(({ row }) => row.node === node) : [];
    // An older agent runs the process as its default user, and the next choice must know that.
    const processUser = isKnownToLack(world.get(agents, node)?.row, "processUsers") ? undefined : this.#processUser;
    return PlacementMade.of(id, {
      node,
      incarnation,
      n: auctionNumber,
      serial,
      revision,
      run,
      workloadType: spec.type,
      reservation: this.#reservation,
      ...(generation > 1 && { generation }),
      ...(this.#fixedPorts.length > 0 && { ports: this.#fixedPorts }),
      ...(isExclusiveBySpec && { exclusive: true }),
      ...(singleton && { singleton }),
      ...(whenCutOff !== undefined && { whenCutOff }),
      ...(template.stay === true && { stay: true }),
      ...(this.#agentLevel !== undefined && { level: this.#agentLevel }),
      ...(refusals > 0 && { refusals }),
      ...(dueAt !== null && { dueAt }),
      ...(tenant !== undefined && { tenant }),
      ...(vlan !== null && { vlan }),
      ...nicOffer?.fields,
      // Attached disks make any placement exclusive.
      ...(disks.length > 0 && { disks, exclusive: true }),
      ...(disks.length > 0 && !isExclusiveBySpec && { exclusiveForDisks: true }),
      ...(rebound.length > 0 && { rebound }),
      ...(takesFilesOf.length > 0 && { takesFilesOf: takesFilesOf.map((holder) => holder.id) }),
      ...(processUser && { processUser }),
    });
  }
}

/** The placement that the instance replaces, if its node is lost or gone. A placement on any other node runs on for now. */
export function findLostPlacement(world: World, { replaces }: PendingInstance): Placement | undefined {
  if (replaces === undefined || placementPresence(world, replaces.row) === "present") return undefined;
  return replaces;
}
