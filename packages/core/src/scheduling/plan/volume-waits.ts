/** What an instance's volumes wait for: first the jobs that fill them, and then each volume's claim, state and node. */
import type { World } from "../../kernel/world.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { findSetHold, jobsOfSet, restoreOf, volumeJobs } from "../../storage/job/state.ts";
import { unbound, type Volume } from "../../storage/volume/state.ts";
import { snapshotNameOf, vmSnapshots } from "../../storage/vm-snapshot/state.ts";
import { isShared, stemsOf, volumeIdOf } from "../../workloads/spec/storage.ts";
import type { Constraints, WorkloadSpec } from "../../workloads/spec/spec.ts";
import { findCandidate, ineligibility } from "../../workloads/placement/eligibility.ts";
import { explainCopyHold } from "./copy-hold.ts";
import { findFailedDisk } from "../../storage/failover/disk-set.ts";
import { isResponding, replicaAdvice } from "../../storage/failover/volume-failover.ts";
import { choiceCommand, findRival, rivalText } from "../../storage/failover/volume-rival.ts";
import { claimObstacle, type Claimant } from "../../storage/claim/volume-claims.ts";
import { copyOn, isCurrent, peersOf } from "../../storage/drbd/state.ts";
import { applicationOfSpec } from "../../workloads/placement/volume-users.ts";
import { findSwitchingDisk } from "../../storage/failover/with-standby.ts";
import { explainDiskWait } from "../../storage/cloud-disk/show.ts";
import { nameOfWorkload, nameOfVolume } from "../../workloads/names/resolve.ts";
import { describeUnfitNode, type Obstacle } from "./obstacle.ts";

/** Where an instance is to have its volumes. */
interface Destination {
  /** The volumes that tie the instance, each on the node that will have it when the instance starts. */
  readonly data: readonly Volume[];
  readonly tiedNode: string | undefined;
  /** A placement that will have stopped by then. */
  readonly leaving: Placement | undefined;
}

type Entry = WorkloadSpec["template"]["volumes"][number];

const foreignVolumeRetryMs = 2_000;

/** The copy, restore, clone or revert that has not finished the instance's data, or null. */
export function explainUnreadyData(world: World, { workload, slot, spec }: Claimant): string | null {
  const ofWholeSet = explainCopyHold(world, workload, spec) ?? explainSetHold(world, workload, slot, spec);
  if (ofWholeSet !== null) return ofWholeSet;
  if (spec.template.volumes.length === 0) return null;
  // Jobs on volumes are found by stem: the NAME.SLOT with which a volume's id begins.
  const stems = stemsOf(workload, slot, spec.template.volumes);
  const [ofStem = null] = stems.flatMap((stem) => explainUnreadyStem(world, stem) ?? []);
  return ofStem;
}

/** Why the instance cannot have one of its volumes now, or null. */
export function findVolumeObstacle(
  world: World,
  claimant: Claimant,
  { data, tiedNode, leaving }: Destination,
  now: number,
): Obstacle | null {
  const { workload, slot, spec } = claimant;
  for (const entry of spec.template.volumes) {
    const volume = data.find(({ id }) => id === volumeIdOf(workload, slot, entry));
    const detail =
      claimObstacle(world, claimant, entry, leaving?.id) ??
      (volume === undefined ? null : explainUnusableVolume(world, volume, spec, tiedNode, now));
    if (detail === null) continue;
    // A change of another workload's volume does not wake this one, so it asks again by itself.
    return { reason: "volume", detail, ...(isForeign(workload, entry, volume) && { until: now + foreignVolumeRetryMs }) };
  }
  return null;
}

/** Whether the volume is a standalone one, an application's, or another workload's. */
function isForeign(workload: string, entry: Entry, volume: Volume | undefined): boolean {
  if (entry.volume !== undefined || entry.ofApplication !== undefined) return true;
  const owner = entry.from ?? volume?.row.workload;
  return owner !== undefined && owner !== workload;
}

/** When its instance has stopped, a DRBD volume whose primary cannot run it is handed over to a current copy on a node that can. */
export function afterHandover(world: World, volume: Volume, constraints: Constraints): Volume {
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

function explainUnreadyStem(world: World, stem: string): string | null {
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

function explainUnusableVolume(
  world: World,
  volume: Volume,
  spec: WorkloadSpec,
  tiedNode: string | undefined,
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
  const isAway = promotion !== null || !isResponding(world, node) || node !== tiedNode;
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
  // Another host may have taken the node's name since the copy was made.
  const isOtherHost = own !== undefined && own.incarnation !== candidate?.incarnation;
  const why = candidate === undefined || isOtherHost ? "gone" : ineligibility(candidate, spec.constraints);
  if (why === null && node === tiedNode) return null;
  const advice = isResponding(world, node) ? "" : replicaAdvice(world, volume, now);
  return `${nameOfVolume(world, id)} is on ${node}, which ${describeUnfitNode(why)}${advice}`;
}
