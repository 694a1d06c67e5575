/** Which instances can migrate live, and which of them a drain moves that way (docs/guides/workloads/migration.md). */
import { staleRouterTo } from "../../cluster/agent/port-reuse-horizon.ts";
import { agents } from "../../cluster/agent/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { holderOfThing, operations, targets } from "../../maintenance/operation/state.ts";
import { whyProtected } from "../../maintenance/protection/state.ts";
import { vmSnapshots } from "../../storage/vm-snapshot/state.ts";
import { spareCopyHolders } from "../../migration/volume/state.ts";
import { volumesOf, writerOf, type Volume } from "../../storage/volume/state.ts";
import { tallyText } from "../../workloads/auction/reasons.ts";
import { spareHolders } from "../../migration/vm/state.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { attachmentNeeds, withDisks } from "../../workloads/placement/disks.ts";
import { PlacementMigrationFailed } from "../../workloads/placement/events.ts";
import { machineNeeds, unrecorded } from "../../workloads/placement/machine-record.ts";
import { isActive, type Placement, type PlacementRow, instanceOf } from "../../workloads/placement/state.ts";
import { needsIn } from "../../workloads/secret/needs.ts";
import { noReservation, plus, type Reservation } from "../../workloads/bid/protocol.ts";
import { isReader, isShared, isStandalone, migratesInPlace, roomFor, storageKey } from "../../workloads/spec/storage.ts";
import { hasScratchRoot } from "../../workloads/spec/scratch-root.ts";
import { tenants } from "../../workloads/tenant/state.ts";
import { templateAt, workloads } from "../../workloads/workload/state.ts";
import { findCandidate, ineligibilityForNew, placementPresence } from "../../workloads/placement/eligibility.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { readersOf, withoutFormerDrivers } from "../../storage/claim/volume-claims.ts";
import { findCopyBehind } from "../../storage/failover/volume-failover.ts";
import { copyOn, isCurrent, peersOf } from "../../storage/drbd/state.ts";
import { isUnguarded } from "../../old-data/unguarded-workloads.ts";
import { isBasicMachine } from "./basic-machine.ts";
import { isMirrored, isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

export const migrationKind = "vm-migration";

/** KubeVirt's defaults. Each migration can fill a node's link. */
export const migrationsMax = { inCluster: 5, ofNode: 2 } as const;

/** After so many failed migrations a drain stops the machine, unless it {@link holdsUpDrain}. */
const failuresMax = 2;
const retryMs = 5_000;
const patientRetryMs = 60_000;
const turnPollMs = 1_000;

/** What a migration's operation holds. */
export const holdOf = (placement: string): string => `instance/${instanceOf(placement)}`;

/** The open operation that migrates the placement's instance. */
export const migrationOf = (world: World, placement: string): string | undefined => holderOfThing(world, holdOf(placement));

export const volumesOfPlacement = (world: World, row: PlacementRow): readonly Volume[] =>
  volumesOf(
    world,
    row.workload,
    row.slot,
    (templateOf(world, row)?.volumes ?? []).filter((entry) => !isReader(entry)),
  );

/** Why it cannot migrate to any node, as a clause about the instance, or null. */
export function whyImmovable(world: World, { row }: Placement): string | null {
  const template = templateOf(world, row);
  const owner = world.get(workloads, row.workload)?.row;
  if (template?.vm?.engine !== "qemu") return "only machines under QEMU migrate";
  if (row.workloadType !== "service") return `it is a ${row.workloadType}, and only services migrate`;
  if (row.stay === true) return "it has stay = true";
  if (placementPresence(world, row) !== "present") return `its node ${row.node} is lost`;
  if (isActive(row) && row.arrival !== undefined && row.report === null) return unrecorded.why;
  if (!isActive(row) || row.report?.state.phase !== "running") return "it is not running";
  if (row.report.state.run !== row.run || row.run !== owner?.run) return "it is about to be restarted or updated";
  const { machine } = row.report.state;
  if (machine === undefined) return unrecorded.why;
  if (machine.blockers.length > 0) return machine.blockers.slice(0, 2).join("; ");
  const foreign = template.volumes.find((entry) => isReader(entry) && !isShared(entry.driver));
  if (foreign !== undefined) return `it reads a volume that ${foreign.from} has on ${row.node}`;
  return whyVolumesStay(world, row);
}

/** Those that only its node reaches. */
export const localVolumesOf = (world: World, row: PlacementRow): readonly Volume[] =>
  volumesOfPlacement(world, row).filter((volume) => !isShared(volume.row.driver));

export const whyVolumesStay = (world: World, row: PlacementRow): string | null =>
  volumesOfPlacement(world, row).flatMap((volume) => whyVolumeStays(world, volume) ?? [])[0] ?? null;

function whyVolumeStays(world: World, volume: Volume): string | null {
  const { id, row } = volume;
  if (isShared(row.driver)) return null;
  if (isOnCloudDisk(row.driver)) return `its volume ${nameOfVolume(world, id)} is on a cloud disk, which one node has at a time`;
  const reader = readersOf(world, volume).find((each) => each.row.workload !== writerOf(volume));
  if (reader !== undefined) return `${instanceOf(reader.id)} reads its volume ${nameOfVolume(world, id)}`;
  if (!isMirrored(row.driver)) return null;
  // Two kernels must never mount one ext4.
  if (row.drbd?.type === "folder") return `its DRBD volume ${nameOfVolume(world, id)} is a file system, and no device`;
  // DRBD 9 lets a primary go on without a peer that it reaches through a third copy, so the target could lack writes.
  if (peersOf(row).length > 1)
    return `its DRBD volume ${nameOfVolume(world, id)} has three copies, and two primaries are safe only with two`;
  const hasPeer = peersOf(row).some((copy) => isCurrent(world, copy));
  return hasPeer
    ? null
    : `its volume ${nameOfVolume(world, id)} has no current copy on another node (see: aether volume show ${nameOfVolume(world, id)})`;
}

/**
 * What a target must meet: the needs of the template, those of the running machine, the data of its shared volumes, and none of
 * its local ones. A target never overwrites data, and the rows do not know all of it: a node that was fenced keeps some.
 */
export function migrationNeeds(world: World, { id, row: owner }: Workload, { row }: Placement): readonly string[] {
  // The machine may run an earlier revision, whose update waits for its next restart.
  const spec = { ...owner.spec, template: templateAt(owner, row.revision) ?? owner.spec.template };
  const all = volumesOf(world, id, row.slot, withDisks(world, spec.template, row.disks).volumes);
  const machine = row.report?.state.machine;
  return [
    ...withoutFormerDrivers(world, { workload: id, slot: row.slot, spec }, needsIn(world, spec, id)),
    ...all.flatMap((volume) => (isStandalone(volume.id) ? attachmentNeeds(volume.row) : [])),
    ...(machine === undefined ? [] : machineNeeds(machine)),
    ...all.map((each) => `${migratesInPlace(each.row.driver) ? "volume" : "no-volume"}:${storageKey(each.row)}:${each.id}`),
  ];
}

/** What the rows say against a node, besides what any auction checks. */
export function whyNotTarget(world: World, workload: Workload, source: Placement, node: string): string | null {
  const candidate = findCandidate(world, node);
  const reason = candidate === undefined ? "duty" : ineligibilityForNew(candidate, workload.row.spec.constraints);
  if (reason !== null) return tallyText({ reason, nodes: 1, detail: node });
  const protection = whyProtected(world, node);
  if (protection !== null) return protection;
  const router = staleRouterTo(world, node);
  if (router !== undefined) return `the lost node ${router} may still route to the address of ${node}`;
  if (spareHolders(world, "instance", instanceOf(source.id)).includes(node))
    return `${node} has not yet deleted its copy from an earlier migration`;
  const kept = volumesOfPlacement(world, source.row).find(({ id }) => spareCopyHolders(world, id).includes(node));
  if (kept !== undefined)
    return `${node} keeps a former copy of a volume (to remove it: aether volume remove ${nameOfVolume(world, kept.id)} --kept-copy)`;
  const absent = volumesOfPlacement(world, source.row).find(
    ({ row }) => isMirrored(row.driver) && !isCurrent(world, copyOn(row, node)),
  );
  if (absent !== undefined) return `${node} has no current copy of the volume ${nameOfVolume(world, absent.id)}`;
  // Such a node would set the arriving data aside.
  const held = volumesOfPlacement(world, source.row).find(
    ({ row }) => row.replica?.node === node || row.leftovers.some((each) => each.node === node),
  );
  return held === undefined ? null : `${node} has a replica or leftovers of the volume ${nameOfVolume(world, held.id)}`;
}

/** What its volumes take of a node. A DRBD volume has its room there already. */
export const volumeRoomOf = (world: World, source: PlacementRow): Reservation =>
  volumesOfPlacement(world, source).reduce(
    (sum, { row }) => plus(sum, roomFor(row, isMirrored(row.driver) ? 0 : row.sizeBytes)),
    noReservation,
  );

/**
 * Why no further migration may leave the node now, or null. `counted`: all that were asked for, or only those that have begun.
 * `ownOperation` is not counted, because a migration that begins its auction again must not wait for itself.
 */
export function whyNoTurn(world: World, node: string, counted: "requested" | "begun", ownOperation?: string): string | null {
  const protection = whyProtected(world, node);
  if (protection !== null) return protection;
  const sources = world
    .by(operations, "is", "open")
    .flatMap(({ id, row }) => (row.kind === migrationKind && id !== ownOperation ? world.by(targets, "operation", id) : []))
    .filter(({ row }) => counted === "requested" || row.state === "preparing" || row.state === "active");
  if (sources.length >= migrationsMax.inCluster) return `${sources.length} other migrations are under way`;
  const own = sources.filter(({ row }) => row.node === node).length;
  return own >= migrationsMax.ofNode ? `${own} other migrations are leaving ${node}` : null;
}

/** The fault of its last migration, unless its node's duty has changed since. So each drain tries again. */
export const currentFault = (world: World, { node, migrationFault }: PlacementRow): PlacementRow["migrationFault"] =>
  migrationFault !== undefined && migrationFault.index > (world.get(agents, node)?.row.since.index ?? 0)
    ? migrationFault
    : undefined;

/**
 * Whether a machine that cannot migrate runs on until a person stops it. A basic machine is stopped, unless it has no mounts and that would
 * lose its root disk. So is what never migrates, a release of an application, which each deployment replaces, and the machine of a tenant
 * who may not hold up a drain.
 */
export function holdsUpDrain(world: World, { row: workload }: Workload, row: PlacementRow): boolean {
  const { template, type, onDrain, service, tenant } = workload.spec;
  if (onDrain !== undefined) return onDrain === "migrate";
  if (type !== "service" || service !== undefined || template.vm?.engine !== "qemu" || template.stay === true) return false;
  if (tenant !== undefined && world.get(tenants, tenant)?.row.policy?.stay !== true) return false;
  if (!isBasicMachine(withDisks(world, template, row.disks)) || hasKeptCopy(world, row)) return true;
  if (volumesOfPlacement(world, row).some(({ id }) => world.countBy(vmSnapshots, "volume", id) > 0)) return true;
  return hasScratchRoot(template) && template.mounts.length === 0 && !isUnguarded(world, workload);
}

/** Whether a node keeps a former copy of one of its volumes, and so cannot take it. */
export const hasKeptCopy = (world: World, row: PlacementRow): boolean =>
  volumesOfPlacement(world, row).some(({ id }) => spareCopyHolders(world, id).length > 0);

/**
 * What becomes of an instance that must leave its node. `migrate`: ask for a migration now. `cold`: it stops here, and starts elsewhere.
 * `explain`: record why it cannot migrate, which begins a wait. A number is the time until which it waits, unless its rows change before.
 */
export function planDeparture(
  world: World,
  workload: Workload,
  placement: Placement,
  now: number,
): "migrate" | "cold" | "explain" | number {
  const { id, row } = placement;
  const { template, onDrain } = workload.row.spec;
  // Stopped now, it would be down until the other copy has caught up.
  if (volumesOfPlacement(world, row).some((volume) => findCopyBehind(world, volume, row.node))) return now + retryMs;
  if (template.vm === undefined) return "cold";
  if (migrationOf(world, id) !== undefined) return now + turnPollMs;
  if (onDrain === "stop") return "cold";
  const fault = currentFault(world, row);
  const hasGivenUp = (fault?.failures ?? 0) >= failuresMax;
  const isRunning = row.report?.state.phase === "running";
  // One that has never run has nothing to lose. Any other may only be between two boots.
  const hasRun = row.arrival !== undefined || (row.report !== null && (row.report.state.exit !== null || isRunning));
  const mustRunOn = hasRun && holdsUpDrain(world, workload, row);
  const why = whyImmovable(world, placement);
  if (why === unrecorded.why) {
    if (fault?.why !== why) return "explain";
    if (now < fault.at + unrecorded.patienceMs) return fault.at + unrecorded.patienceMs;
  }
  if (why !== null) return mustRunOn ? now + retryMs : "cold";
  if (hasGivenUp && !mustRunOn) return "cold";
  const retryAt =
    fault === undefined || fault.why === unrecorded.why
      ? now
      : fault.at + (hasGivenUp || fault.failures === 0 ? patientRetryMs : retryMs);
  if (now < retryAt) return retryAt;
  return whyNoTurn(world, row.node, "requested") === null ? "migrate" : now + turnPollMs;
}

/** Records why a running machine leaves its node by a stop. The reason could not be computed any more once it has stopped. */
export function explainColdMove(world: World, { row: { spec } }: Workload, placement: Placement): readonly DomainEvent[] {
  const { id, row } = placement;
  if (spec.template.vm === undefined || spec.onDrain === "stop") return [];
  const hasGuest = row.report === null ? row.arrival !== undefined : row.report.state.phase === "running";
  const why = hasGuest ? whyImmovable(world, placement) : null;
  const fault = currentFault(world, row);
  return why === null || why === fault?.why ? [] : [PlacementMigrationFailed.of(id, { why, failures: fault?.failures ?? 0 })];
}
