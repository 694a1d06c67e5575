/**
 * Decides the leader's next step for a standalone volume (docs/internals/storage.md). The first of these that applies is the step:
 *
 * 1. A deleted volume is released, if it has no node that could delete it.
 * 2. A volume that has no node yet, but has asked for one, gets that node.
 * 3. A volume that is attached to a placed machine is plugged into that machine. A volume without a node gets the machine's node by this.
 * 4. The volume grows. This comes last, so that a growth which waits holds up no attachment.
 *
 * Most steps need a node's bid, which shows that the node has the driver and the room. So a step is planned twice: the controller calls
 * `planVolumeStep` to learn which node to ask, and `placeRule` plans again with the bid in hand, because the rows may have changed meanwhile.
 * A step that cannot be taken leaves its reason in the volume's `delay`, and the controller tries again.
 */
import { currentGeneration, isSettled } from "../../cluster/generation/state.ts";
import { nothing, type Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isBidAnswer } from "../../workloads/bid/answer.ts";
import { noReservation, plus, type Reservation } from "../../workloads/bid/protocol.ts";
import { computeScore, noBidText } from "../../workloads/bid/score.ts";
import { spareHolders } from "../../migration/vm/state.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { attachmentNeeds, whyNoDisks } from "../../workloads/placement/disks.ts";
import { PlacementDiskOrdered } from "../../workloads/placement/events.ts";
import { pluggedDisksMax } from "../../workloads/placement/machine-record.ts";
import { placements, type Placement, instanceOf } from "../../workloads/placement/state.ts";
import { poolRules } from "../../workloads/pool/state.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { isResponding, userOfVolume } from "../failover/volume-failover.ts";
import { findRival, rivalText } from "../failover/volume-rival.ts";
import { isShared, roomFor, storageKey, lacksDisk } from "../../workloads/spec/storage.ts";
import { volumeJobs } from "../job/state.ts";
import { activePlacementsOf, busyRefusal } from "./attach.ts";
import { PlaceVolume } from "./commands.ts";
import { VolumeAttachRefused, VolumeDelayed, VolumeGrown, VolumeMoved, VolumeReleased, VolumeRebound } from "./events.ts";
import { findGrowthExcess } from "./grow.ts";
import { planCopy } from "./origin.ts";
import { unbound, volumes, type Volume } from "./state.ts";
import { canBeErased } from "./loss.ts";
import { DiskAllocator, requestOfVolumes } from "../cloud-disk/allocate.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { describeJobInTheWay } from "../job/in-the-way.ts";

type Events = readonly DomainEvent[];

/** A step that needs the bid of `node`. The events of `outcome` are written if the bid meets the `needs`, and has room for the `reservation`. */
export interface VolumeLot {
  readonly node: string;
  readonly pool: string;
  readonly needs: readonly string[];
  readonly reservation: Reservation;
  readonly outcome: Events;
}

/** A step that cannot be taken now, with the reason. */
interface WaitingStep {
  readonly waits: string;
}

/** A step that needs no bid. */
interface ImmediateStep {
  readonly events: Events;
}

export type VolumeStep = VolumeLot | WaitingStep | ImmediateStep;

const reasonCharsMax = 500;

export const placeRule = PlaceVolume.decidedBy((world, command) => {
  const volume = world.get(volumes, command.id);
  if (volume === undefined) return nothing;
  const step = planVolumeStep(world, volume);
  if (step === null) return nothing;

  if ("waits" in step) return waitFor(volume, step.waits);
  if ("events" in step) return takeStep(volume, step.events);
  return decideByBid(world, volume, step, command);
});

const waitFor = (volume: Volume, reason: string): Decision => ({ events: recordDelay(volume, reason) });

const takeStep = (volume: Volume, events: Events): Decision => ({ events: [...recordDelay(volume, null), ...events] });

/** Records why the volume waits, or with null that it no longer does. A reason that the row has already is not logged again. */
export function recordDelay({ id, row }: Volume, reason: string | null): Events {
  const why = reason === null ? null : shortened(reason);
  return why === (row.delay ?? null) ? [] : [VolumeDelayed.of(id, { why })];
}

const shortened = (reason: string): string => reason.slice(0, reasonCharsMax).toWellFormed();

// Planning the step.

/** Null when there is nothing to do or to wait for. */
export function planVolumeStep(world: World, volume: Volume): VolumeStep | null {
  const { id, row } = volume;
  // After a recovery nothing is placed or deleted until all agents have reported.
  if (!isSettled(world)) return null;

  if (row.wanted === "deleted") {
    return canBeErased(world, row) ? null : { events: [VolumeReleased.of(id, {})] };
  }
  if (row.node === unbound && row.requestedNode != null) return planRequestedNode(world, volume, row.requestedNode);

  const step = planPlugging(world, volume) ?? planGrowth(world, volume);
  if (step !== null) return step;
  // A step without events clears the reason of a wait that is over.
  return row.delay === undefined ? null : { events: [] };
}

function planRequestedNode(world: World, volume: Volume, node: string): VolumeStep {
  // For a volume from a snapshot with data, `planCopy` requests the job that copies the data, or says in words that the snapshot is gone.
  const copyEventsOrObstacle = planCopy(world, volume);
  if (typeof copyEventsOrObstacle === "string") return { waits: copyEventsOrObstacle };
  return planBid(world, volume, node, copyEventsOrObstacle);
}

/** Null if there is nothing to plug in. */
function planPlugging(world: World, volume: Volume): VolumeStep | null {
  const { id, row } = volume;
  if (row.attachedTo === undefined) return null;
  const [machine, secondPlacement] = activePlacementsOf(world, row.attachedTo);
  // A machine that is not placed gets its disks in its own auction.
  if (machine === undefined) return null;

  const disk = machine.row.disks?.find((candidate) => candidate.volume === id);
  const isPluggedIn = disk !== undefined && disk.unplug === undefined;
  if (isPluggedIn) return null;

  if (secondPlacement !== undefined) return { waits: `${row.attachedTo} is moving to another node` };
  const obstacle = plugObstacle(world, volume, machine);
  if (obstacle !== null) return { waits: obstacle };

  // A disk that is attached again while it is being unplugged keeps its slot.
  const slot = disk?.slot ?? findFreeSlot(machine);
  if (slot === undefined) return { waits: `${row.attachedTo} has no free slot until it has released another volume` };
  return planBid(world, volume, machine.row.node, [diskOrder(world, machine, id, slot)]);
}

/** Why the volume cannot be plugged into the machine now, or null. */
function plugObstacle(world: World, volume: Volume, machine: Placement): string | null {
  const { id, row } = volume;
  const instance = instanceOf(machine.id);

  const otherHolder = world.by(placements, "disk", id).find((placement) => placement.id !== machine.id);
  if (otherHolder !== undefined) return `${otherHolder.id} on ${otherHolder.row.node} may still have it open`;
  if ((machine.row.tenant ?? null) !== row.tenant) return `${instance} has another tenant`;

  const ofTemplate = templateObstacle(world, volume, machine);
  if (ofTemplate !== null) return ofTemplate;

  // A local volume does not follow the machine. The attachment waits until both are on one node.
  const isOnOtherNode = !isShared(row.driver) && row.node !== unbound && row.node !== machine.row.node;
  if (isOnOtherNode) return `it is on ${row.node}, and ${instance} on ${machine.row.node}`;

  const ofJob = runningJobObstacle(world, id);
  if (ofJob !== null) return ofJob;
  // A rival is another node which claims, after a recovery, that it has the volume's newest data. A person must choose between the two.
  const rival = findRival(world, volume);
  if (rival !== undefined) return rivalText(world, volume, rival);
  return operationObstacle(world, id, instance);
}

/** These checks are of the template that the placement runs, and not of the workload's newest, which an update may not have started yet. */
function templateObstacle(world: World, { id, row }: Volume, machine: Placement): string | null {
  const instance = instanceOf(machine.id);
  const template = templateOf(world, machine.row);
  // Only a service that is a q35 machine under QEMU takes disks while it runs, and `whyNoDisks` has further rules for shared storage and DRBD.
  // The result is undefined for a placement whose template is not known, and the volume waits then too.
  const whyNot = template && whyNoDisks({ type: machine.row.workloadType, template }, row.driver);
  if (whyNot !== null) return `${instance}, as it runs, ${whyNot}`;

  // `templateOf` lists a plugged disk under the name "+ID". An entry of another name comes from the file of the revision that still runs.
  const isDeclaredInTemplate = template?.volumes.some((entry) => entry.volume === id && entry.name !== `+${id}`) === true;
  return isDeclaredInTemplate ? `${instance} is being updated` : null;
}

/** The lowest slot without a disk. A disk that is being unplugged still takes its slot. */
function findFreeSlot({ row: { disks = [] } }: Placement): number | undefined {
  for (let slot = 1; slot <= pluggedDisksMax; slot++) {
    if (disks.every((disk) => disk.slot !== slot)) return slot;
  }
  return undefined;
}

/** Null if no growth is ordered. */
function planGrowth(world: World, volume: Volume): VolumeStep | null {
  const { id, row } = volume;
  const sizeBytes = row.growingTo;
  if (sizeBytes === undefined) return null;

  // A volume grows while nothing uses it, or while it is a plugged disk. The growth waits while the disk is being unplugged, or while a
  // placement has the volume from its workload's file.
  const user = userOfVolume(world, id);
  const pluggedDisk = user?.row.disks?.find((disk) => disk.volume === id && disk.unplug === undefined);
  if (user !== undefined && pluggedDisk === undefined) return { waits: `${user.id} may still have it open` };

  const obstacle =
    // A snapshot is recorded with the size in its job's order, so the size must not change during a job.
    runningJobObstacle(world, id) ??
    operationObstacle(world, id, row.attachedTo) ??
    // The new size must fit the tenant's quota.
    findGrowthExcess(world, volume, sizeBytes);
  if (obstacle !== null) return { waits: obstacle };

  const events: DomainEvent[] = [VolumeGrown.of(id, { sizeBytes })];
  // A new order for the disk makes its agent check the size. Without a machine, the data grows when it is next opened.
  if (user !== undefined && pluggedDisk !== undefined) events.push(diskOrder(world, user, id, pluggedDisk.slot));

  const takesRoomOnNode = row.node !== unbound && !isShared(row.driver) && !isOnCloudDisk(row.driver);
  if (!takesRoomOnNode) return { events };
  return planBid(world, volume, row.node, events, sizeBytes - row.sizeBytes);
}

/** A job that a node has been given comes first. Of the queued jobs, only one that writes the volume does, through `operationObstacle`. */
function runningJobObstacle(world: World, id: string): string | null {
  const job = world.by(volumeJobs, "volume", id).find(({ row }) => row.order !== null);
  return job === undefined ? null : describeJobInTheWay(world, job);
}

/**
 * An operation that holds the volume or the instance, such as a migration, counts on both staying as they are. An open restore, rollback or
 * clone that writes the volume is an obstacle too.
 */
const operationObstacle = (world: World, id: string, instance: string | undefined): string | null =>
  busyRefusal(world, id, instance)?.message ?? null;

const diskOrder = (world: World, machine: Placement, volume: string, slot: number): DomainEvent =>
  PlacementDiskOrdered.of(machine.id, { volume, slot, generation: currentGeneration(world)?.generation ?? 1 });

/** The step that asks `node` for its bid. A good bid moves the volume there, unless it is there already, and then writes the `events`. */
function planBid(world: World, { id, row }: Volume, node: string, events: Events, addedBytes = 0): VolumeLot | WaitingStep {
  const host = findCandidate(world, node);
  if (host === undefined || !isResponding(world, node)) return { waits: `${node} does not answer` };
  if (spareHolders(world, "volume", id).includes(node)) return { waits: `${node} has not yet deleted its copy from a migration` };

  const ofDisk = lacksDisk(row) ? planDisk(world, { id, row }, node) : [];
  if ("waits" in ofDisk) return ofDisk;

  // The node needs the volume's driver. Once the volume has been used, the node must also find its data.
  const dataNeeds = row.used && !isOnCloudDisk(row.driver) ? [`volume:${storageKey(row)}:${id}`] : [];
  // A volume that has a node counts in that node's reserved room already.
  const neededBytes = row.node === unbound ? row.sizeBytes : addedBytes;
  const move = row.node === node ? [] : [VolumeMoved.of(id, { node })];
  return {
    node,
    pool: host.pool,
    needs: [...attachmentNeeds(row), ...dataNeeds],
    reservation: plus(noReservation, roomFor(row, neededBytes)),
    outcome: [...ofDisk, ...move, ...events],
  };
}

function planDisk(world: World, { id, row }: Pick<Volume, "id" | "row">, node: string): Events | WaitingStep {
  const allocator = new DiskAllocator(world, `${id}/${row.created}`);
  const request = requestOfVolumes(world, [{ id, sizeBytes: row.sizeBytes }]);
  const why = allocator.whyNotOn(node, request);
  if (why !== null) return { waits: `${node}: ${why}` };
  const { storage, events } = allocator.take(node, request);
  return [...events, VolumeRebound.of(id, { storage })];
}

// Evaluating the bid.

function decideByBid(
  world: World,
  volume: Volume,
  lot: VolumeLot,
  { needs: askedNeeds, bids }: typeof PlaceVolume.Type,
): Decision {
  // If the step has changed since the controller asked, the bid is from another node or answers other needs.
  const isBidForLot = Object.hasOwn(bids, lot.node) && lot.needs.every((need) => askedNeeds.includes(need));
  if (!isBidForLot) return nothing;
  const bid = bids[lot.node];

  // `VolumeAttachRefused` ends the attachment: the volume is detached, and the step is not tried again.
  const refusal = findAttachmentRefusal(world, volume, lot.node, bid);
  if (refusal !== null) return { events: [VolumeAttachRefused.of(volume.id, { why: shortened(refusal) })] };

  const lack = findLack(world, lot, bid);
  return lack === null ? takeStep(volume, lot.outcome) : waitFor(volume, lack);
}

/** A node that lacks the volume's driver will not change by waiting. So the attachment is refused. */
function findAttachmentRefusal(world: World, { row }: Volume, node: string, bid: unknown): string | null {
  if (row.attachedTo === undefined || !isBidAnswer(bid)) return null;
  // A node that has the volume already has had its driver, and may only be importing its pool. The volume waits for that node.
  if (row.node === node) return null;

  const [lack] = attachmentNeeds(row).flatMap((need) => bid.lacks[need] ?? []);
  const isMachinePlaced = activePlacementsOf(world, row.attachedTo).length > 0;
  return lack !== undefined && isMachinePlaced ? `${row.attachedTo} cannot take it: ${node}: ${lack}` : null;
}

/** Why the step must wait for the node, or null: the node has not answered, lacks one of the needs, or has no room. */
function findLack(world: World, { node, pool, needs, reservation }: VolumeLot, bid: unknown): string | null {
  if (!isBidAnswer(bid)) return `${node} does not answer`;
  const unmetNeed = needs.find((need) => Object.hasOwn(bid.lacks, need));
  if (unmetNeed !== undefined) return `${node}: ${bid.lacks[unmetNeed]}`;

  const needsRoom = reservation.diskBytes !== 0 || reservation.pooled !== undefined;
  if (!needsRoom) return null;
  // A node that is short of memory or CPU can still take a disk.
  const reserved = { ...sumAccount(world, "node", node).reserved, cpuMillis: 0, memoryBytes: 0, balloonBytes: 0 };
  const supply = { offer: bid.offer, reserved, limits: findCandidate(world, node)?.profile.limits ?? {} };
  // `computeScore` gives a number if the reservation fits, and otherwise the reason why it does not.
  const score = computeScore(reservation, supply, poolRules(world, pool));
  return typeof score === "number" ? null : `${node}: ${noBidText(score)}`;
}
