/**
 * Decides whether a person's request for a job on a volume is refused. Each function gives a refusal or null, and the first refusal in the
 * order of `requestRefusal` is the answer.
 *
 * A volume's id is WORKLOAD.SLOT.NAME, and `parentOf` gives its instance, WORKLOAD.SLOT. A standalone volume's id has no dot; its workload
 * is the one that used it last, if any. The kinds of task fall into three overlapping groups:
 *
 * - `replacesData`: restore (from a backup), rollback (to a snapshot), reclaim (of data that was set aside) and empty.
 * - `usesRepository`: backup, verify, list, read and restore.
 * - `needsData`: snapshot, remove-snapshot, rollback, clone, backup, empty, and the restore of one path.
 *   The others can do without the volume's present data.
 */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { supports } from "../../cluster/cluster/state.ts";
import { isSettled, unsettledRefusal } from "../../cluster/generation/state.ts";
import { reject, type DecideContext, type Rejection } from "../../kernel/command.ts";
import { refuseFeature } from "../../kernel/features.ts";
import type { World } from "../../kernel/world.ts";
import { placements } from "../../workloads/placement/state.ts";
import { findCandidate, mismatch } from "../../workloads/placement/eligibility.ts";
import { listInstances, unlistedInstances, type Workload } from "../../workloads/placement/instances.ts";
import { noVolume, visibleWorkload } from "../../workloads/tenant/tenant-visibility.ts";
import { readerRefusal } from "../claim/volume-claims.ts";
import { isResponding } from "../failover/volume-failover.ts";
import { workloadOfVolume, formatEmptyStart } from "../../workloads/placement/volume-users.ts";
import { isStandalone } from "../../workloads/spec/storage.ts";
import { specRefusal } from "../../workloads/tenant/policy.ts";
import { peersOf } from "../drbd/state.ts";
import { isAllDisks, ownSnapshotsMax } from "../job/limits.ts";
import type { JobTask } from "../job/shapes.ts";
import { isPartial, isOpen, jobsOf, parentOf, replacedBy, replacesData, usesRepository, volumeJobs } from "../job/state.ts";
import { snapshotNameOf, vmSnapshots } from "../vm-snapshot/state.ts";
import { volumes } from "../volume/state.ts";
import { isBlankVolume } from "./blank-snapshots.ts";
import { declarationOf, listSnapshots, needsData, resolveBackupPolicy } from "./target.ts";
import { disksWith } from "./sets/machine/disks.ts";
import { parseBackupPath } from "../job/backup-path.ts";
import { specOfVolume } from "../volume/replicas.ts";
import { nameOfWorkload, nameOfVolume } from "../../workloads/names/resolve.ts";
import { reclaimRefusal } from "./set-aside.ts";
import { diskExcess } from "./snapshot-quota.ts";

/** A workload that may not have a row yet. */
type Declared = { readonly id: string; readonly row: Pick<Workload["row"], "spec"> };

/** Of one instance, over all its volumes. */
const openJobsMax = 16;

/** The checks go from the caller's rights, over the task and the volume, to the queue. `actorRefusal` refuses an operator who is revoked. */
export function requestRefusal(world: World, context: DecideContext, id: string, task: JobTask): Rejection | null {
  const workload = visibleWorkload(world, context.actor, workloadOfVolume(world, id));
  return (
    actorRefusal(world, context) ??
    foreignBackupRefusal(world, context, workload, id, task) ??
    backupToolsRefusal(world, id, task) ??
    morePathsRefusal(task) ??
    replayRefusal(world, task) ??
    ("forgetsMissing" in task && !supports(world, "volumeTimelines") ? refuseFeature("volumeTimelines") : null) ??
    ("afterRestore" in task ? reject("invalid", "only the cluster ends a restore", "leave out afterRestore") : null) ??
    ("forLog" in task ? reject("invalid", "only the cluster begins a database's log", "leave out forLog") : null) ??
    (task.kind === "reclaim" ? reclaimRefusal(world, id, task) : null) ??
    wholeMachineRefusal(world, id, task) ??
    jobRefusal(world, workload, id, task)
  );
}

/** Why this volume does not allow the task now, whoever asks. A job on a whole machine asks this of each disk. */
export const jobRefusal = (world: World, workload: Workload | undefined, id: string, task: JobTask): Rejection | null =>
  taskRefusal(world, workload, id, task) ?? queueRefusal(world, id, task);

/** The tasks that read or restore single files, and the one that empties a volume. */
function backupToolsRefusal(world: World, id: string, task: JobTask): Rejection | null {
  const from = "from" in task ? task.from : "";
  if (!["empty", "read", "drill"].includes(task.kind) && !isPartial(task) && !isAllDisks(from)) return null;
  if (task.kind === "drill")
    return reject("invalid", "a drill is of a whole machine", "see: aether workload backup verify --help");
  if (task.kind === "read" && task.disk !== undefined && !isAllDisks(task.from))
    return reject("invalid", "only the backup of a whole machine has disks", "see: aether workload backup show --help");
  // That command gets the consent, and empties all volumes of the instance at once.
  if (task.kind === "empty") {
    const hint = formatEmptyStart(world, id) ?? `use: aether workload start ${nameOfWorkload(world, parentOf(id))} --empty`;
    return reject("invalid", "only an instance's own volumes are emptied, at its start", hint);
  }
  if (isAllDisks(from))
    return task.kind === "restore"
      ? reject("invalid", "a whole machine is no volume", "see: aether workload restore --help")
      : null;
  const name = nameOfVolume(world, id);
  if (specOfVolume(world, id)?.template.kind === "vm")
    return reject(
      "conflict",
      `${name} is a machine's disk, whose files are read from the backups of the whole machine`,
      `see: aether workload backup show ${nameOfWorkload(world, parentOf(id))}`,
    );
  if (task.kind !== "restore") return null;
  if (![task.path ?? "", ...(task.morePaths ?? [])].every((path) => parseBackupPath(path)))
    return reject(
      "invalid",
      "the path must name a file or folder below the top of the volume",
      `see: aether volume backup show ${name}`,
    );
  return task.node === undefined ? null : reject("invalid", "one path is restored where the volume is", "leave out --node");
}

function morePathsRefusal(task: JobTask): Rejection | null {
  if (!("morePaths" in task) || task.path !== undefined) return null;
  return reject("invalid", "morePaths needs path", "give the first path as path");
}

function replayRefusal(world: World, task: JobTask): Rejection | null {
  if (!("replay" in task)) return null;
  if (isPartial(task)) return reject("invalid", "a log is replayed only on a whole database", "leave out path or replay");
  return supports(world, "databases") ? null : refuseFeature("databases");
}

/** A restore from another volume's backup chooses what the workload's volume holds. Only a caller who may declare the workload may do that. */
function foreignBackupRefusal(
  world: World,
  { actor }: DecideContext,
  workload: Workload | undefined,
  id: string,
  task: JobTask,
): Rejection | null {
  const isFromOtherVolume = (task.kind === "restore" || task.kind === "read") && task.from !== id;
  if (!isFromOtherVolume || workload === undefined) return null;
  return specRefusal(world, actor, workload.row.spec);
}

/** Refuses any clone, since clones have commands of their own, and the removal of a whole machine's snapshot from only one of its disks. */
function wholeMachineRefusal(world: World, id: string, task: JobTask): Rejection | null {
  if (task.kind === "clone")
    return reject("invalid", "a clone comes with its machine or volume", "see: aether workload clone --help");
  if (task.kind !== "remove-snapshot") return null;
  const machineSnapshot = world
    .by(vmSnapshots, "volume", id)
    .find((snapshot) => snapshotNameOf(snapshot.id) === task.name && disksWith(world, snapshot).includes(id));
  if (machineSnapshot === undefined) return null;
  return reject(
    "conflict",
    `${task.name} is a snapshot of the whole machine`,
    `to remove it from all disks: aether workload snapshot remove ${nameOfWorkload(world, parentOf(machineSnapshot.id))} ${task.name}`,
  );
}

function taskRefusal(world: World, workload: Workload | undefined, id: string, task: JobTask): Rejection | null {
  if (replacesData(task)) {
    const refusal = attachmentRefusal(world, id) ?? drbdPeerRefusal(world, id);
    if (refusal !== null) return refusal;
  }

  // The repository is named in a workload's file, so a standalone volume without a workload has only its snapshots.
  if (workload === undefined) {
    const name = nameOfVolume(world, id);
    if (usesRepository(task) && !isStandalone(id))
      return reject("conflict", `no service mounts ${name}, so it has no repository`, "deploy a blueprint that mounts it");
    if (usesRepository(task))
      return reject(
        "conflict",
        `${name} has no workload, and so no repository`,
        "attach it to a machine whose file has [backup]",
      );
    return dataRefusal(world, id, task);
  }

  // A volume that does not exist yet can be listed, verified or restored into, if the workload's spec has its instance and its entry.
  if (world.get(volumes, id) === undefined && (needsData(task) || !isDeclared(world, workload, id))) return noVolume(id);
  if (workload.row.wanted === "purged") return reject("conflict", `workload ${workload.id} is being purged`);
  if (usesRepository(task) && resolveBackupPolicy(world, id, task).repository === undefined)
    return reject("conflict", `workload ${workload.id} has no repository`, "add repository and password to [backup] in its file");

  if (replacesData(task)) {
    const refusal = replacementRefusal(world, id);
    if (refusal !== null) return refusal;
  }
  if (task.kind === "restore" && !needsData(task)) return restoreRefusal(world, workload, id, task.node);
  if (task.kind === "reclaim") return restoreRefusal(world, workload, id, task.node);
  return needsData(task) ? dataRefusal(world, id, task) : null;
}

/** Refuses any task while the instance's queue is full, and a second restore or rollback of one volume unless the first is being cancelled. */
function queueRefusal(world: World, id: string, task: JobTask): Rejection | null {
  const openJobs = world.by(volumeJobs, "instance", parentOf(id));
  const name = nameOfVolume(world, id);
  if (openJobs.length >= openJobsMax)
    return reject("too_large", `${openJobsMax} jobs wait already`, `see: aether volume job list ${name}`);
  if (!replacesData(task)) return null;
  const otherRestore = openJobs.find(({ row }) => replacedBy(row).includes(id) && !row.cancelling);
  if (otherRestore === undefined) return null;
  return reject(
    "conflict",
    `${name} is being restored already`,
    `wait, or: aether volume job cancel ${nameOfVolume(world, otherRestore.id)}`,
  );
}

function isDeclared(world: World, workload: Workload, id: string): boolean {
  if (declarationOf(world, id)?.ofApplication !== undefined) return true;
  // `listInstances` leaves out most instances that have neither a placement nor a volume, and `unlistedInstances` gives those.
  const listed = listInstances(world, workload);
  const instances = [...listed, ...unlistedInstances(workload.row.spec, listed)];
  const hasInstance = instances.some(({ slot, inSpec }) => inSpec && `${workload.id}.${slot}` === parentOf(id));
  return hasInstance && declarationOf(world, id) !== undefined;
}

// The checks of a restore or a rollback.

/** A standalone volume counts as attached while a machine is to have it, and while a placement may still have it open. */
function attachmentRefusal(world: World, id: string): Rejection | null {
  const machine = world.get(volumes, id)?.row.attachedTo ?? world.by(placements, "disk", id)[0]?.id;
  if (machine === undefined) return null;
  const name = nameOfVolume(world, id);
  return reject("conflict", `${name} is attached to ${machine}`, `first: aether volume detach ${name}`);
}

/** The new data takes the place of the logical volume below DRBD, where no other copy would see the change. */
function drbdPeerRefusal(world: World, id: string): Rejection | null {
  const volume = world.get(volumes, id);
  const [peer] = volume === undefined ? [] : peersOf(volume.row);
  if (peer === undefined) return null;
  const name = nameOfVolume(world, id);
  return reject(
    "conflict",
    `${name} is restored only while it has one copy`,
    `first: aether volume remove ${name} --copy ${peer.node}`,
  );
}

/** The volume's own instance may be running. That is no reason to refuse, because the instance is stopped once the new data is staged. */
function replacementRefusal(world: World, id: string): Rejection | null {
  // After a recovery the cluster is not settled until all agents have reported.
  if (!isSettled(world)) return unsettledRefusal();
  const volume = world.get(volumes, id);
  if (volume === undefined) return null;
  // `readerRefusal` refuses while an instance of another workload mounts the volume read-only.
  return readerRefusal(world, [volume]);
}

// The checks of a restore from a backup. `chosenNode` is the node that the caller has named with `--node`, if any.

function restoreRefusal(world: World, workload: Workload, id: string, chosenNode: string | undefined): Rejection | null {
  const declaration = declarationOf(world, id);
  if (declaration === undefined)
    return reject("conflict", `workload ${workload.id} no longer has this volume`, "add it to [[volumes]]");
  return (
    daemonRefusal(world, workload, id, chosenNode) ??
    chosenNodeRefusal(world, workload, chosenNode) ??
    quotaRefusal(world, workload, id, declaration.sizeBytes)
  );
}

/** A daemon's slot is the name of its node, and its volume must not be restored on any other node. */
function daemonRefusal(world: World, workload: Workload, id: string, chosenNode: string | undefined): Rejection | null {
  if (workload.row.spec.type !== "daemon") return null;
  const ownNode = parentOf(id).slice(workload.id.length + 1);
  if (chosenNode === ownNode) return null;
  // Without `--node`, a restore goes to the volume's node only if the volume exists and that node responds. Otherwise any bidder could get it.
  const goesToOwnNode = chosenNode === undefined && world.get(volumes, id) !== undefined && isResponding(world, ownNode);
  if (goesToOwnNode) return null;
  return reject(
    "conflict",
    `the volume of a daemon stays on ${ownNode}`,
    `add --node ${ownNode}, or restore another with --from-volume ${nameOfVolume(world, id)}`,
  );
}

/** The node must match the workload's pool, class, nodes and labels. A node that is only silent or drained is not refused. */
export function chosenNodeRefusal(world: World, workload: Declared, chosenNode: string | undefined): Rejection | null {
  if (chosenNode === undefined) return null;
  const candidate = findCandidate(world, chosenNode);
  if (candidate === undefined)
    return reject("not_found", `there is no node ${chosenNode} with an agent`, "see: aether node list");
  const unmetConstraint = mismatch(candidate, workload.row.spec.constraints);
  if (unmetConstraint === null) return null;
  return reject(
    "conflict",
    `${chosenNode} cannot run ${workload.id} (${unmetConstraint})`,
    "choose another node, or change the file",
  );
}

/** Only a volume that does not exist yet adds to its tenant's quota. */
export function quotaRefusal(world: World, workload: Declared, id: string, sizeBytes: number): Rejection | null {
  const { tenant } = workload.row.spec;
  const excess = world.get(volumes, id) === undefined ? diskExcess(world, tenant ?? null, sizeBytes) : null;
  if (excess === null) return null;
  return reject("conflict", `with this volume, ${excess}`, `see: aether tenant show ${tenant}`);
}

// The checks of a task that needs the volume's data.

function dataRefusal(world: World, id: string, task: JobTask): Rejection | null {
  const row = world.get(volumes, id)?.row;
  const name = nameOfVolume(world, id);
  if (row?.wanted !== "kept") return reject("conflict", `volume ${name} is being deleted`);
  // A volume is `used` once an instance has run with it, or a restore has filled it.
  if (!row.used && !worksOnUnusedVolume(world, id, task)) {
    const showCommand = isStandalone(id) ? `volume show ${name}` : `workload show ${workloadOfVolume(world, id)}`;
    return reject("conflict", `volume ${name} has no data yet`, `see: aether ${showCommand}`);
  }
  if (["backup", "restore", "empty", "reclaim"].includes(task.kind)) return null;
  if (task.kind === "snapshot") return newSnapshotRefusal(world, id, task.name);
  return existingSnapshotRefusal(world, id, task);
}

/**
 * A standalone volume without data can have blank snapshots, which are only lines of its catalog. The volume gets one only while nothing
 * has it attached, uses it or is to fill it.
 */
function worksOnUnusedVolume(world: World, id: string, task: JobTask): boolean {
  if (task.kind === "snapshot") return isBlankVolume(world, id);
  return task.kind === "remove-snapshot" && isStandalone(id);
}

/** `name` is undefined if the caller leaves the name to the cluster. */
function newSnapshotRefusal(world: World, id: string, name: string | undefined): Rejection | null {
  const snapshots = listSnapshots(world, id);
  const exists = snapshots.some((snapshot) => snapshot.name === name);
  const isNamedByOpenJob = jobsOf(world, id).some(({ row }) => isOpen(row) && "name" in row.task && row.task.name === name);
  const volumeName = nameOfVolume(world, id);
  if (exists || isNamedByOpenJob)
    return reject("conflict", `${volumeName} has a snapshot ${name} already`, "choose another name");

  // Scheduled snapshots do not count here, because the other half of a volume's limit is reserved for them.
  const unscheduledCount = snapshots.filter(({ scheduled }) => !scheduled).length;
  if (unscheduledCount < ownSnapshotsMax) return null;
  return reject(
    "too_large",
    `${volumeName} has ${ownSnapshotsMax} snapshots`,
    `first: aether volume remove ${volumeName} --snapshot NAME`,
  );
}

/** For a rollback, a removal or a clone. Snapshots stay behind when their volume moves to another node, and then count as missing. */
function existingSnapshotRefusal(world: World, id: string, task: JobTask): Rejection | null {
  const matching = listSnapshots(world, id).filter(({ name }) => "name" in task && name === task.name);
  const volumeName = nameOfVolume(world, id);
  if (matching.length === 0)
    return reject("not_found", `${volumeName} has no such snapshot`, `see: aether volume backup list ${volumeName}`);
  if (task.kind === "rollback" && matching.some(({ blank }) => blank))
    return reject("conflict", `${volumeName} had no data when ${task.name} was taken`, "make a new volume instead");
  return null;
}
