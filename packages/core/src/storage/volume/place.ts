/** The leader's steps for a standalone volume: it gets its node, is plugged into the running machine that it is attached to, and grows. */
import { currentGeneration, isSettled } from "../../cluster/generation/state.ts";
import { nothing } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isBidAnswer } from "../../workloads/bid/answer.ts";
import { noReservation, plus, type Reservation } from "../../workloads/bid/protocol.ts";
import { computeScore, noBidText } from "../../workloads/bid/score.ts";
import { instanceOf, spareHolders } from "../../workloads/migration/state.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { attachmentNeeds, whyNoDisks } from "../../workloads/placement/disks.ts";
import { PlacementDiskOrdered } from "../../workloads/placement/events.ts";
import { pluggedDisksMax } from "../../workloads/placement/machine-record.ts";
import { placements, type Placement } from "../../workloads/placement/state.ts";
import { poolOf, poolRules } from "../../workloads/pool/state.ts";
import { findCandidate } from "../../workloads/scheduler/eligibility.ts";
import { sumAccount } from "../../workloads/scheduler/ledger.ts";
import { isResponding, userOfVolume } from "../../workloads/scheduler/volume-failover.ts";
import { findRival, rivalText } from "../../workloads/scheduler/volume-rival.ts";
import { isShared, roomFor, storageKey } from "../../workloads/spec/storage.ts";
import { volumeJobs } from "../job/state.ts";
import { activePlacementsOf, busyRefusal } from "./attach.ts";
import { PlaceVolume } from "./commands.ts";
import { VolumeAttachRefused, VolumeDelayed, VolumeGrown, VolumeMoved, VolumeReleased } from "./events.ts";
import { findGrowthExcess } from "./grow.ts";
import { planCopy } from "./origin.ts";
import { unbound, volumes, type Volume } from "./state.ts";

/** `outcome` follows if the node's bid meets the needs, and it has the room. */
export interface VolumeLot {
  readonly node: string;
  readonly pool: string;
  readonly needs: readonly string[];
  readonly reservation: Reservation;
  readonly outcome: readonly DomainEvent[];
}

export type VolumeStep = VolumeLot | { readonly waits: string } | { readonly events: readonly DomainEvent[] };

export const placeRule = PlaceVolume.decidedBy((world, { id, needs, bids }) => {
  const volume = world.get(volumes, id);
  const step = volume === undefined ? null : planVolumeStep(world, volume);
  if (volume === undefined || step === null) return nothing;
  // The bid is for another step.
  if ("node" in step && !(Object.hasOwn(bids, step.node) && step.needs.every((need) => needs.includes(need)))) return nothing;
  const refusal = "node" in step ? findRefusal(world, volume, step.node, bids[step.node]) : null;
  if (refusal !== null) return { events: [VolumeAttachRefused.of(id, { why: refusal.slice(0, 500).toWellFormed() })] };
  const why = "waits" in step ? step.waits : "node" in step ? findLack(world, step, bids[step.node]) : null;
  const events = "node" in step ? step.outcome : "events" in step ? step.events : [];
  return { events: [...recordDelay(volume, why), ...(why === null ? events : [])] };
});

/** Null when there is nothing to do or to wait for. A machine that is not placed gets its disks in its auction. */
export function planVolumeStep(world: World, volume: Volume): VolumeStep | null {
  const { id, row } = volume;
  const idle = volume.row.delay === undefined ? null : { events: [] };
  if (!isSettled(world)) return null;
  if (row.wanted === "deleted")
    return findCandidate(world, row.node) === undefined ? { events: [VolumeReleased.of(id, {})] } : null;
  if (row.node === unbound && row.requestedNode != null) {
    const copy = planCopy(world, volume);
    return typeof copy === "string" ? { waits: copy } : lotOn(world, volume, row.requestedNode, copy);
  }
  const [machine, second] = row.attachedTo === undefined ? [] : activePlacementsOf(world, row.attachedTo);
  const { disks = [] } = machine?.row ?? {};
  const own = disks.find((disk) => disk.volume === id);
  if (machine === undefined || (own !== undefined && own.unplug === undefined)) return planGrowth(world, volume) ?? idle;
  const waits = second === undefined ? plugObstacle(world, volume, machine) : `${row.attachedTo} is moving to another node`;
  if (waits !== null) return { waits };
  const slots = Array.from({ length: pluggedDisksMax }, (_, at) => at + 1);
  const slot = own?.slot ?? slots.find((each) => disks.every((disk) => disk.slot !== each));
  if (slot === undefined) return { waits: `${row.attachedTo} has no free slot until it has released another volume` };
  const order = PlacementDiskOrdered.of(machine.id, { volume: id, slot, generation: currentGeneration(world)?.generation ?? 1 });
  return lotOn(world, volume, machine.row.node, [order]);
}

/** A new order for a disk makes its agent check the size. Without a machine, the data grows when it is next opened. */
function planGrowth(world: World, volume: Volume): VolumeStep | null {
  const { id, row } = volume;
  const sizeBytes = volume.row.growingTo;
  if (sizeBytes === undefined) return null;
  const user = userOfVolume(world, id);
  const job = world.by(volumeJobs, "volume", id).find((each) => each.row.order !== null);
  const disk = user?.row.disks?.find((each) => each.volume === id && each.unplug === undefined);
  const waits =
    (user !== undefined && disk === undefined ? `${user.id} may still have it open` : null) ??
    // A snapshot is recorded with the size of its order.
    (job && `the ${job.row.task.kind} ${job.id} comes first`) ??
    busyRefusal(world, id, row.attachedTo)?.message ??
    findGrowthExcess(world, volume, sizeBytes);
  if (waits !== null) return { waits };
  const generation = currentGeneration(world)?.generation ?? 1;
  const orders = user && disk ? [PlacementDiskOrdered.of(user.id, { volume: id, slot: disk.slot, generation })] : [];
  const events = [VolumeGrown.of(id, { sizeBytes }), ...orders];
  if (row.node === unbound || isShared(row.driver)) return { events };
  return lotOn(world, volume, row.node, events, sizeBytes - row.sizeBytes);
}

/** The same reason is logged once. */
export const recordDelay = ({ id, row }: Volume, why: string | null): readonly DomainEvent[] => {
  const text = why?.slice(0, 500).toWellFormed() ?? null;
  return text === (row.delay ?? null) ? [] : [VolumeDelayed.of(id, { why: text })];
};

function plugObstacle(world: World, volume: Volume, machine: Placement): string | null {
  const { id, row } = volume;
  const instance = instanceOf(machine.id);
  const template = templateOf(world, machine.row);
  const other = world.by(placements, "disk", id).find((each) => each.id !== machine.id);
  if (other !== undefined) return `${other.id} on ${other.row.node} may still have it open`;
  if ((machine.row.tenant ?? null) !== row.tenant) return `${instance} has another tenant`;
  // These hold for the placement, which an update may not have replaced yet.
  const why = template && whyNoDisks({ type: machine.row.workloadType, template }, row.driver);
  if (why !== null) return `${instance}, as it runs, ${why}`;
  if (template?.volumes.some((entry) => entry.volume === id && entry.name !== `+${id}`) === true)
    return `${instance} is being updated`;
  if (!isShared(row.driver) && row.node !== unbound && row.node !== machine.row.node)
    return `it is on ${row.node}, and ${instance} on ${machine.row.node}`;
  const job = world.by(volumeJobs, "volume", id).find((each) => each.row.order !== null);
  const rival = findRival(world, volume);
  if (job !== undefined) return `the ${job.row.task.kind} ${job.id} comes first`;
  return rival === undefined ? (busyRefusal(world, id, instance)?.message ?? null) : rivalText(volume, rival);
}

function lotOn(world: World, { id, row }: Volume, node: string, orders: readonly DomainEvent[], moreBytes = 0): VolumeStep {
  const host = findCandidate(world, node);
  if (host === undefined || !isResponding(world, node)) return { waits: `${node} does not answer` };
  if (spareHolders(world, "volume", id).includes(node)) return { waits: `${node} has not yet deleted its copy from a migration` };
  return {
    node,
    pool: poolOf(world, host.profile),
    needs: [...attachmentNeeds(row), ...(row.used ? [`volume:${storageKey(row)}:${id}`] : [])],
    reservation: plus(noReservation, roomFor(row, row.node === unbound ? row.sizeBytes : moreBytes)),
    outcome: [...(row.node === node ? [] : [VolumeMoved.of(id, { node })]), ...orders],
  };
}

/** No wait gives a node a driver. But one that has the volume has had its driver, and may only be importing its pool. */
function findRefusal(world: World, { row }: Volume, node: string, bid: unknown): string | null {
  if (row.attachedTo === undefined || row.node === node || !isBidAnswer(bid)) return null;
  const [lack] = attachmentNeeds(row).flatMap((need) => bid.lacks[need] ?? []);
  const isAwaited = activePlacementsOf(world, row.attachedTo).length > 0;
  return lack !== undefined && isAwaited ? `${row.attachedTo} cannot take it: ${node}: ${lack}` : null;
}

function findLack(world: World, { node, pool, needs, reservation }: VolumeLot, bid: unknown): string | null {
  if (!isBidAnswer(bid)) return `${node} does not answer`;
  const lack = needs.find((need) => Object.hasOwn(bid.lacks, need));
  if (lack !== undefined) return `${node}: ${bid.lacks[lack]}`;
  if (reservation.diskBytes === 0 && reservation.pooled === undefined) return null;
  // A node that is short of memory or CPU can still take a disk.
  const reserved = { ...sumAccount(world, "node", node).reserved, cpuMillis: 0, memoryBytes: 0, balloonBytes: 0 };
  const supply = { offer: bid.offer, reserved, limits: findCandidate(world, node)?.profile.limits ?? {} };
  const score = computeScore(reservation, supply, poolRules(world, pool));
  return typeof score === "number" ? null : `${node}: ${noBidText(score)}`;
}
