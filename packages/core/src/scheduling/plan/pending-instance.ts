/** An instance that needs a node, and what stands in the way of its auction. */
import { agents, type AgentRow } from "../../cluster/agent/state.ts";
import { fences, isFencedOff, isWiped } from "../../fencing/fence/state.ts";
import { backoffMs } from "../../kernel/backoff.ts";
import type { Reason } from "../../workloads/auction/reasons.ts";
import { unprovenText, unwipedText } from "../../workloads/placement/fence-progress.ts";
import type { World } from "../../kernel/world.ts";
import { isTiedByData } from "../../workloads/placement/decide.ts";
import { attachmentNeeds, specWithDisks } from "../../workloads/placement/disks.ts";
import type { Placement, PlacementRow } from "../../workloads/placement/state.ts";
import { findSetHold, jobsOfSet, restoreOf, volumeJobs } from "../../storage/job/state.ts";
import { asMigrated, unbound, volumes, volumesOf, type Volume } from "../../storage/volume/state.ts";
import { snapshotNameOf, vmSnapshots } from "../../storage/vm-snapshot/state.ts";
import { isSingleton } from "../../workloads/spec/lease.ts";
import { isPlugged, isShared, stemsOf, storageKey, volumeIdOf, driverNeed } from "../../workloads/spec/storage.ts";
import type { Constraints, WorkloadSpec } from "../../workloads/spec/spec.ts";
import { findCandidate, ineligibility, placementPresence } from "../../workloads/placement/eligibility.ts";
import { explainCopyHold } from "./copy-hold.ts";
import { findHomeNode, findTrialNode, isProvenFor } from "./home.ts";
import { isExclusive, type Instance, type Workload } from "../../workloads/placement/instances.ts";
import { findFailedDisk } from "../../storage/failover/disk-set.ts";
import { isResponding, replicaAdvice } from "../../storage/failover/volume-failover.ts";
import { choiceCommand, findRival, rivalText } from "../../storage/failover/volume-rival.ts";
import { claimObstacle } from "../../storage/claim/volume-claims.ts";
import { allCopyHolders } from "../../migration/volume/state.ts";
import { copyOn, isCurrent, peersOf } from "../../storage/drbd/state.ts";
import type { Successor } from "../../workloads/successor/state.ts";
import { locateGroup } from "../../storage/claim/application-volumes.ts";
import { needsOfGroup, type Group } from "../../storage/claim/volume-group.ts";
import { applicationOfSpec } from "../../workloads/placement/volume-users.ts";
import { findOwnerNode, findOwnerObstacle, findSideNode } from "./shared-network.ts";
import { findDataFolder, hasHomeNode } from "../../workloads/spec/node-folders.ts";
import { findRootDiskNode, listFileHolders } from "../../workloads/placement/own-files.ts";
import { findSwitchingDisk } from "../../storage/failover/with-standby.ts";
import { requestOfInstance, type DiskRequest } from "../../storage/cloud-disk/allocate.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { explainDiskWait } from "../../storage/cloud-disk/show.ts";
import { nameOfWorkload, nameOfVolume } from "../../workloads/names/resolve.ts";
import { hasOnlyEmptyVolumes, isExclusiveWithoutVolumes, tiesInstance } from "../../storage/volume/empty-volumes.ts";

export interface PendingInstance {
  readonly slot: string;
  readonly serial: number;
  /** The only node that can take it: a daemon's, that of its volumes, the home of one that stays, or the one whose trial waits for it. */
  readonly node: string | undefined;
  /** What the node must provide, besides the needs of the template. */
  readonly needs: readonly string[];
  readonly avoid: readonly string[];
  /** The placement that it takes over from. */
  readonly replaces: Placement | undefined;
  /** How many of its placements in a row were refused by their nodes. */
  readonly refusals: number;
  /** `successor`: `replaces` runs on, and the auction only chooses the node that is to take over when it has stopped. */
  readonly seeks: "placement" | "successor";
  /** The ended placements that have its own files. Their node is asked first. */
  readonly fileHolders?: readonly Placement[];
  /** The node that holds room for it as its successor. */
  readonly held?: Successor;
  /** The instances that will have to follow it to its node, because they share its volumes. It is among them. */
  readonly group?: Group;
  /** Its new volumes that are to get a cloud disk. */
  readonly diskRequest?: DiskRequest;
  /** The workload with the earlier revision that the instance is to run again (kept-release.ts). */
  readonly keptRelease?: Workload;
}

/** What the ledger has reserved for the instance itself. That room counts as free in its auction, and its node is asked first. */
export const ownRoomOf = ({ seeks, replaces, held }: Pick<PendingInstance, "seeks" | "replaces" | "held">) =>
  (seeks === "successor" ? replaces : held)?.row;

/** The node that wins the instance's auction if it bids at all: that of its own room, or else that of its own files. */
export const preferredNodeOf = (pending: PendingInstance): string | undefined =>
  ownRoomOf(pending)?.node ?? pending.fileHolders?.at(-1)?.row.node;

/** `until`: when it ends by itself. */
export type Obstacle = Reason & { readonly until?: number };

const avoidedMs = 30_000;
const foreignVolumeRetryMs = 2_000;
const refusalsBeforeBackoff = 3;
const refusedMs = 5_000;
const refusedMsMax = 900_000;
/** An agent's report lists at most so many strays: placements that it runs, and of which the cluster has no row. */
const straysMax = 100;

/**
 * What the instance's auction needs, or what it waits for. Null: a node in contact is stopping its previous placement, and its receipt will
 * follow. An exclusive instance (a singleton, a daemon's, one that stays or has volumes) gets no placement while it has one that has not
 * ended. `leaving` is the placement for which a successor is sought, and which `instance` shows as stopped. `successor` holds room for
 * an instance that has stopped.
 */
export function findPendingInstance(
  world: World,
  workload: Workload,
  instance: Instance,
  now: number,
  leaving?: Placement,
  successor?: Successor,
): PendingInstance | Obstacle | null {
  const { id } = workload;
  const { spec: declared, run, revision } = workload.row;
  const { slot, placements, active } = instance;
  const name = `${id}.${slot}`;
  const spec = specWithDisks(world, name, declared);
  const holder = placements.find(({ row }) => holdsInstance(world, declared, row))?.row;
  const isAtHome = holder !== undefined && (holder.stay === true || findDataFolder(declared) !== undefined);
  if (isAtHome && placementPresence(world, holder) === "lost") return awayFromHome(name, declared, holder.node, "contact");
  if (holder !== undefined) return placementPresence(world, holder) === "present" ? null : heldBy(world, name, holder);
  const [last] = placements;
  if (last?.row.ended === null && last.row.stop !== null && placementPresence(world, last.row) === "present") return null;
  const stray = isSingleton(spec) ? strayNode(world, name, spec.template.stay) : undefined;
  if (stray !== undefined) return { reason: "stray", detail: strayText(world, name, stray, spec.template.stay) };

  const held = explainCopyHold(world, id, spec) ?? explainSetHold(world, id, slot, spec);
  if (held !== null) return { reason: "volume", detail: held };
  // Jobs on volumes are found by stem: the NAME.SLOT with which a volume's id begins.
  const stems = spec.template.volumes.length === 0 ? [] : stemsOf(id, slot, spec.template.volumes);
  const [unready] = stems.flatMap((stem) => explainUnreadyData(world, stem) ?? []);
  if (unready !== undefined) return { reason: "volume", detail: unready };

  // A move that fails is repeated as slowly as a refusal.
  const isRefusal = (row: PlacementRow): boolean =>
    row.run === run && row.revision === revision && (row.ended === "refused" || (row.retired && active.length > 0));
  const refusals = last !== undefined && isRefusal(last.row) ? (last.row.refusals ?? 0) + 1 : 0;
  const until = (last?.row.since ?? 0) + backoffMs(refusedMs, refusals - refusalsBeforeBackoff, refusedMsMax);
  if (refusals >= refusalsBeforeBackoff && now < until)
    return {
      reason: "refused",
      detail: `${refusals} times in a row, last by ${last?.row.node}: ${last?.row.report?.state.message}`,
      until,
    };

  const located = (volume: Volume): Volume => (leaving === undefined ? volume : afterHandover(world, volume, spec.constraints));
  const tying = volumesOf(world, id, slot, spec.template.volumes).filter((volume) => tiesInstance(world, volume));
  const { node, group, fileHolders, obstacle } = locateWithFiles(world, workload, spec, instance, tying.map(located), successor);
  if (obstacle !== null) return obstacle;
  const needs = group === undefined ? [] : [...needsOfGroup(world, group)];
  for (const entry of spec.template.volumes) {
    const volume = tying.find((each) => each.id === volumeIdOf(id, slot, entry));
    const detail =
      claimObstacle(world, { workload: id, slot, spec }, entry, leaving?.id) ??
      (volume === undefined ? null : volumeObstacle(world, located(volume), spec, node, now));
    // A change of another workload's volume does not wake this one.
    const isForeign = (entry.volume ?? entry.ofApplication) !== undefined || (entry.from ?? volume?.row.workload ?? id) !== id;
    if (detail !== null) return { reason: "volume", detail, ...(isForeign && { until: now + foreignVolumeRetryMs }) };
    if (volume !== undefined) needs.push(...listVolumeNeeds(entry, volume));
  }
  const away = hasHomeNode(spec) && node !== undefined ? homeObstacle(world, name, node, spec) : null;
  if (away !== null) return away;
  const isAvoided = ({ row }: Placement): boolean =>
    row.ended === null ? row.moving : (row.moving || isRefusal(row)) && now < row.since + avoidedMs;
  // A node that has yet to delete a migration's copy of a purged volume would take that copy for the new one.
  const holders = listCopyHolders(world, id, slot, spec);
  const diskRequest = requestOfInstance(world, { workload: id, slot, spec });
  return {
    slot,
    serial: (last?.row.serial ?? 0) + 1,
    node,
    needs,
    avoid: node === undefined ? [...holders, ...placements.filter(isAvoided).map(({ row }) => row.node)] : [],
    replaces: leaving ?? active[0],
    refusals,
    seeks: leaving === undefined ? "placement" : "successor",
    ...(group && { group }),
    ...(diskRequest && { diskRequest }),
    ...(fileHolders.length > 0 && { fileHolders }),
  };
}

/** Whether the instance gets no other placement until this one has ended. */
function holdsInstance(world: World, spec: WorkloadSpec, row: PlacementRow): boolean {
  if (row.ended !== null) return false;
  if (row.hasLeftVolumes === true) return isExclusiveWithoutVolumes(spec);
  if (row.exclusive !== true) return isExclusive(spec);
  return placementPresence(world, row) === "present" || !hasOnlyEmptyVolumes(world, spec, row);
}

function listVolumeNeeds(entry: WorkloadSpec["template"]["volumes"][number], { id, row }: Volume): readonly string[] {
  // A node cannot look into a cloud disk that is still on its way. Its start refuses a used volume without data.
  if (isOnCloudDisk(row.driver)) return [driverNeed(row)];
  const ofData = row.used ? [`volume:${storageKey(asMigrated(entry, row))}:${id}`] : [];
  return isPlugged(entry) ? [...attachmentNeeds(row), ...ofData] : ofData;
}

const listCopyHolders = (world: World, workload: string, slot: string, { template }: WorkloadSpec): readonly string[] =>
  template.volumes
    .map((entry) => volumeIdOf(workload, slot, entry))
    .flatMap((each) => ((world.get(volumes, each)?.row.node ?? unbound) === unbound ? allCopyHolders(world, each) : []));

/** A root disk that is no volume ties its machine to a node, as a volume does. A container's files only make their node the first choice. */
function locateWithFiles(
  world: World,
  workload: Workload,
  spec: WorkloadSpec,
  instance: Instance,
  data: readonly Volume[],
  successor: Successor | undefined,
) {
  const holders = listFileHolders(world, workload, instance);
  const rootDiskNode = findRootDiskNode(spec, holders);
  const { node = rootDiskNode, group } = locateInstance(world, spec, instance, data, successor);
  const ofRootDisk =
    rootDiskNode === undefined ? null : rootDiskObstacle(world, `${workload.id}.${instance.slot}`, rootDiskNode, node, spec);
  const fileHolders = holders.every(({ row }) => row.ended !== null) ? holders : [];
  return { node, group, fileHolders, obstacle: findOwnerObstacle(world, spec, node) ?? ofRootDisk };
}

function rootDiskObstacle(
  world: World,
  instance: string,
  node: string,
  pinned: string | undefined,
  { constraints }: WorkloadSpec,
): Obstacle | null {
  const candidate = findCandidate(world, node);
  const why = candidate === undefined ? "contact" : ineligibility(candidate, constraints);
  if (why === null && node === pinned) return null;
  const detail = `the root disk of ${instance} is on ${node}, which ${volumeNodeText[why ?? "apart"] ?? "does not match"}`;
  return { reason: "volume", detail: `${detail}; to start from the image elsewhere, write root_disk = "temporary"` };
}

/** The only node that can take the instance, if there is one, and its group if the instance chooses the node for that. */
function locateInstance(
  world: World,
  spec: WorkloadSpec,
  { slot, placements }: Instance,
  data: readonly Volume[],
  successor: Successor | undefined,
) {
  const dataNode = data.find(({ row }) => !isShared(row.driver) && row.node !== unbound)?.row.node;
  const ownNode =
    spec.type === "daemon" ? slot : (findHomeNode(world, spec, placements) ?? findTrialNode(world, spec, placements));
  const heldNode = ownNode === undefined ? successor?.row.node : undefined;
  const { node: groupNode, group } = dataNode === undefined ? locateGroup(world, spec, heldNode) : {};
  const isAskedToMove = placements[0]?.row.moving === true;
  const networkNode =
    findOwnerNode(world, spec) ?? (group === undefined || isAskedToMove ? undefined : findSideNode(world, group));
  if (networkNode !== undefined) return { node: dataNode ?? groupNode ?? networkNode, group: undefined };
  const node = spec.type === "daemon" ? slot : (dataNode ?? groupNode ?? ownNode);
  return { node, group };
}

/** When its instance has stopped, a DRBD volume whose primary cannot run it is handed over to a current copy on a node that can. */
function afterHandover(world: World, volume: Volume, constraints: Constraints): Volume {
  const canRunOn = (name: string): boolean => {
    const node = findCandidate(world, name);
    return node !== undefined && ineligibility(node, constraints) === null;
  };
  if (canRunOn(volume.row.node)) return volume;
  const copy = peersOf(volume.row).find((each) => isCurrent(world, each) && canRunOn(each.node));
  return copy === undefined ? volume : { ...volume, row: { ...volume.row, node: copy.node } };
}

function explainSetHold(world: World, workload: string, slot: string, spec: WorkloadSpec): string | null {
  if (spec.template.volumes.length === 0) return null;
  const ids = spec.template.volumes.map((entry) => volumeIdOf(workload, slot, entry));
  const hold = findSetHold(world, workload, ids);
  if (hold === undefined) return null;
  const failed = jobsOfSet(world, hold).find(({ row }) => row.state === "failed" && row.set?.passed === "stopped");
  if (failed === undefined) return `it starts when all volumes of restore ${hold.row.set?.id} are restored`;
  const name = applicationOfSpec(world, spec) ?? workload;
  const volumeName = nameOfVolume(world, failed.row.volume);
  return `the restore of ${volumeName} has failed, and other volumes may be restored; see: aether app backup list ${name}`;
}

function explainUnreadyData(world: World, stem: string): string | null {
  const restore = restoreOf(world, stem);
  if (restore !== undefined)
    return `${nameOfVolume(world, restore.row.volume)} is being ${restore.row.task.kind === "clone" ? "cloned" : "restored"} by job ${restore.id}`;
  const [torn] = world.by(volumeJobs, "torn", stem);
  if (torn?.row.vm?.isNew === true) {
    const workloadName = nameOfWorkload(world, stem.split(".")[0] ?? stem);
    return `its restore has failed: ${torn.row.outcome.fault}. To remove it: aether workload remove ${workloadName} --purge --volumes`;
  }
  if (torn !== undefined) {
    const cancel = `aether volume job cancel ${nameOfVolume(world, torn.id)}`;
    const choices = `To finish: aether workload restore ${nameOfWorkload(world, stem)}; to start it as it is: ${cancel}`;
    return `a restore was cut short, so its disks may be of two moments. ${choices}`;
  }
  const [snapshot] = world.by(vmSnapshots, "reverting", stem);
  if (snapshot === undefined) return null;
  const name = snapshotNameOf(snapshot.id);
  const instanceName = nameOfWorkload(world, stem);
  const finish = `aether workload restore ${instanceName} --snapshot ${name}`;
  const ways = `To finish: ${finish}; to start it as it is: aether workload snapshot remove ${instanceName} ${name}`;
  return `a revert was cut short, so its disks may be of two moments. ${ways}`;
}

function heldBy(world: World, instance: string, holder: PlacementRow): Obstacle {
  const { node, incarnation } = holder;
  return findCandidate(world, node)?.incarnation === incarnation && isTiedByData(world, holder)
    ? { reason: "volume", detail: `${node} cannot be reached, and has the only copy of the data of ${instance}` }
    : { reason: "lost", detail: unprovenText(world, instance, node, incarnation) };
}

function volumeObstacle(
  world: World,
  volume: Volume,
  spec: WorkloadSpec,
  pinned: string | undefined,
  now: number,
): string | null {
  const { id } = volume;
  const { node, driver, promotion, replica } = volume.row;
  if (isShared(driver) || node === unbound) return null;
  const diskWait = explainDiskWait(world, volume);
  if (diskWait !== null) return diskWait;
  const rival = findRival(world, volume);
  if (rival !== undefined) return `${rivalText(world, volume, rival)}; to go on there: ${choiceCommand(world, id, rival)}`;
  // A set that is whole on a node that answers starts there, whatever an earlier promotion has met.
  const isAway = promotion !== null || !isResponding(world, node) || node !== pinned;
  const failed = isAway && replica !== null ? findFailedDisk(world, volume) : undefined;
  if (failed !== undefined) {
    const cause = `${replica?.node} could not take ${nameOfVolume(world, failed.id)} over from ${node}: ${failed.row.replica?.unpackFault}`;
    return `${cause}; bring ${node} back, or try again: aether volume promote ${nameOfVolume(world, failed.id)}`;
  }
  if (promotion !== null) return `the replica of ${id} is being promoted on ${replica?.node}`;
  if (findSwitchingDisk(world, volume) !== undefined) return `${id} switches over to ${replica?.node}`;
  const candidate = findCandidate(world, node);
  const own = copyOn(volume.row, node);
  if (own !== undefined && own.state !== "current") return `the copy of ${id} on its primary ${node} is behind`;
  const why =
    candidate === undefined || candidate.incarnation !== (own ?? candidate).incarnation
      ? "gone"
      : ineligibility(candidate, spec.constraints);
  if (why === null && node === pinned) return null;
  const advice = isResponding(world, node) ? "" : replicaAdvice(world, volume, now);
  return `${nameOfVolume(world, id)} is on ${node}, which ${volumeNodeText[why ?? "apart"] ?? "does not match"}${advice}`;
}

const volumeNodeText: Readonly<Record<string, string>> = {
  gone: "is no node any more",
  duty: "is not on duty",
  contact: "cannot be reached",
  apart: "does not hold its other volumes",
};

function homeObstacle(world: World, instance: string, node: string, spec: WorkloadSpec): Obstacle | null {
  const candidate = findCandidate(world, node);
  const why = candidate === undefined ? "contact" : ineligibility(candidate, spec.constraints);
  return why === null ? null : awayFromHome(instance, spec, node, why);
}

function awayFromHome(instance: string, spec: WorkloadSpec, node: string, why: string): Obstacle {
  const texts: Readonly<Record<string, string>> = {
    contact: `cannot be reached. To give that node up: aether node shutdown ${node} --force --reason TEXT`,
    duty: `is not on duty. To go on: aether node undrain ${node}`,
  };
  const text = texts[why] ?? "does not match. To move it, name other nodes in [constraints]";
  const folder = spec.template.stay === true ? undefined : findDataFolder(spec);
  const cause =
    folder === undefined ? "" : `. It writes to ${folder} there; if all nodes share that folder, write shared_mounts = true`;
  return { reason: "stay", detail: `${instance} stays on ${node}, which ${text}${cause}` };
}

/** After a recovery a node may run a placement of which the cluster has no row. */
const strayNode = (world: World, instance: string, stay: true | undefined): string | undefined =>
  world.by(agents, "has", "strays").find(({ id, row }) => {
    if (isStrayOver(world, id, row, stay)) return false;
    const strays = row.report?.state.strays ?? [];
    return strays.length >= straysMax || strays.some((thing) => thing.startsWith(`placement/${instance}.`));
  })?.id;

function isStrayOver(world: World, node: string, agent: AgentRow, stay: true | undefined): boolean {
  // The lost row said whether the placement runs on without a lease, so assume that it does.
  if (!isProvenFor(world, node, agent.incarnation, true)) return false;
  // The provider deletes the machine of a node that has left, so that one never boots again.
  const isDeleted = agent.left && world.get(fences, node)?.row.proof?.by === "provider";
  // A host starts a stray that stays whenever it boots.
  return stay !== true || isDeleted || isWiped(world, node, agent.incarnation);
}

const strayText = (world: World, instance: string, node: string, stay: true | undefined): string =>
  stay === true && isFencedOff(world, node) ? unwipedText(instance, node) : unprovenText(world, instance, node);
