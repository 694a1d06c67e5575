/**
 * Backs up one volume to its restic repository. The writer is the instance that uses the volume, if one runs. Hooks are commands that run
 * before and after the backup, to make its data consistent.
 */
import { sharedRepository } from "@aether/core/internal/storage/job/repository-names";
import type { Consistency, FaultKind } from "@aether/core/internal/storage/job/shapes";
import { isImage } from "@aether/core/internal/workloads/spec/drivers";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import type { DiskDriver } from "../../workloads/runtime/runtime.ts";
import { inFolder } from "../capture/tree.ts";
import { noData, type Disk } from "../drivers/content.ts";
import { FolderContent } from "../drivers/folder-content.ts";
import { backUpInPasses } from "./backup-in-passes.ts";
import { captureTimeTag } from "./capture-time.ts";
import { backUpDatabase, sparingDatabases } from "./databases.ts";
import { hasFiles } from "./two-parts.ts";
import { packSecrets } from "./data-secrets.ts";
import { betweenHooks } from "./hooks.ts";
import { JobFault } from "./job-fault.ts";
import { hostOf, nameIn, type Job } from "./job.ts";
import { withMachineCopy } from "./machine-copy.ts";
import { volumesOf } from "./machine-tags.ts";
import { flushVolume, sharesFileTimes, whileTimesAreWatched } from "./mapped-files.ts";
import { backupsFor } from "./ownership.ts";
import { canReadInPasses, entranceOf } from "./passes.ts";
import { mayBeInOtherGeneration } from "./repositories/markers.ts";
import { prepareRepository } from "./repositories/prepare.ts";
import type { Stored } from "./restic-output.ts";
import type { Restic } from "./restic.ts";
import { listed } from "./retention-and-verify.ts";
import { takeSnapshot } from "./snapshots.ts";
import { describeSource, explainOmission, forgetAttempts, runBackup, tagsOf } from "./upload.ts";
import { canSnapshot } from "../drivers/btrfs.ts";

/** The dot keeps this name apart from operators' snapshots. It is fixed, because at the same path restic reads only the files that have changed. */
export const backupSnapshot = "aether.backup";

/** What restic is to read. `rereadsAll`: it may not skip the files whose times are as in the last backup. */
interface Reading {
  readonly disk: Disk;
  readonly consistency: Consistency;
  readonly rereadsAll: boolean;
}

export async function backUp(job: Job): Promise<void> {
  const { volume, scheduled } = job.order;
  const driver = await job.driver();
  const restic = await job.restic();
  const notes = await job.notes();
  if (!(await driver.has(volume))) throw noData();
  if (job.isResumed) await forgetAttempts(job, restic);
  if (scheduled === true && (await notes.values("began")).includes("empty"))
    await refuseOverEarlier(job, (await job.repositories.list()).all, volume);
  await prepareRepository(job, restic);
  if (!(await backUpDatabase(job))) await readAndStore(await sparingDatabases(job), driver, restic);
  // The note says that the volume began empty. It has a backup of its own now, so the schedule need not wait any more.
  await notes.set("began", null);
}

/**
 * Refuses a scheduled backup of a volume that began empty, if the repository has an earlier volume's data. After a loss, the new volume's
 * backup would be the newest, which a restore takes, and the retention rules would remove the good ones.
 */
export async function refuseOverEarlier(job: Job, stored: readonly Stored[], volume: string): Promise<void> {
  const { vm, storage, tenant } = job.order;
  // The order has the names of a machine's first disk, and what they find is not another disk's.
  const candidates = stored.filter((each) => volume === job.order.volume || volumesOf(each, tenant).includes(volume));
  const earlier = backupsFor(job.order, candidates, volume);
  const hasEarlier = storage?.unseenVolumes?.includes(volume) === true || earlier.some(hasFiles);
  const faultKind = hasEarlier ? "earlier-backups" : await findUnreadFault(job, volume);
  if (faultKind === undefined) return;
  if (vm === undefined) job.outcome.backups = listed(earlier);
  const name = nameIn(job.order, volume);
  const restore = vm === undefined ? `volume restore ${name}` : `workload restore ${vm.instance}`;
  const goOn = vm === undefined ? `volume backup create ${name}` : `workload backup create ${vm.instance}`;
  // A person reads this only if the leader's own search has not cleared the volume.
  const findOut = hasEarlier ? "" : `to find out: aether volume backup list ${name}; `;
  const message =
    `${name} began empty, and the repository ${hasEarlier ? "has" : "may have"} backups of an earlier one, so the schedule waits; ` +
    `${findOut}to get that data back: aether ${restore}; to go on with the new: aether ${goOn}`;
  throw new JobFault({ faultKind, message });
}

/** The node has no key to the other repositories. Any snapshot in the shared one may be of an earlier volume, until a list has searched it. */
async function findUnreadFault(job: Job, volume: string): Promise<FaultKind | undefined> {
  const { storage } = job.order;
  if (storage === undefined) return undefined;
  // The leader's search would not end this wait, because only an operator's list opens other generations.
  if (await mayBeInOtherGeneration(job, volume)) return "earlier-backups";
  const isUnsearched = storage.unsearchedVolumes?.includes(volume) === true;
  return isUnsearched && (await job.repositories.hasSnapshots(sharedRepository)) ? "unread-backups" : undefined;
}

/**
 * Chooses what restic reads, in this order:
 * 1. A volume that lies in files and belongs to a running QEMU machine: a copy of one moment, which QEMU makes. The policy has no say.
 * 2. A folder that nothing writes to: its files, unless they must be of the same moment as the other volumes of a set.
 * 3. The folder of a process or container whose policy says `method = "live"`: its live files.
 * 4. Any other folder that can be read in passes: its live files, and then what has changed up to a pause.
 * 5. All else: a snapshot of the driver. For a folder, such as a Firecracker machine's, that is a copy.
 */
async function readAndStore(job: Job, driver: DiskDriver, restic: Restic): Promise<void> {
  const writer = job.writer();
  const isFolderDriver = driver instanceof FolderContent;
  if (writer?.template.vm?.engine === "qemu" && (isFolderDriver || isImage(job.order.driver)))
    return withMachineCopy(job, writer, (copy) => store(job, restic, { disk: copy, consistency: "snapshot", rereadsAll: true }));
  const mayReadLive = job.order.policy.method !== "snapshot" && writer?.template.kind !== "vm";
  const isInStep = job.order.set?.inStep === true;
  if (isFolderDriver && !isInStep && (writer === undefined || mayReadLive)) return storeInPlace(job, driver, restic);
  if (isFolderDriver && (await canSnapshot(await job.place()))) return storeSnapshot(job, driver, restic, !job.order.machine);
  if (isFolderDriver && job.order.inPasses === true && (await canReadInPasses(job))) return backUpInPasses(job);
  return storeSnapshot(job, driver, restic, sharesFileTimes(job));
}

async function storeInPlace(job: Job, driver: DiskDriver, restic: Restic): Promise<void> {
  const { volume, sizeBytes, tenant } = job.order;
  // Other nodes may write to an application's volume on shared storage, except while the leader holds them off for a snapshot.
  const mayBeOpenElsewhere = job.order.lead !== undefined && isShared(job.order.driver) && job.order.policy.method !== "snapshot";
  const isStopped = job.writer() === undefined && !mayBeOpenElsewhere;
  if (!isStopped && tenant !== null && process.getuid?.() !== 0)
    throw new Error('the live files of a tenant need an agent that runs as root; write method = "snapshot"');
  const stopWatching = isStopped ? job.restartOnWriter() : undefined;
  try {
    const disk = await driver.attach(volume, sizeBytes, "folder");
    await betweenHooks(job, (isPrepared) =>
      whileTimesAreWatched(job, async (rereadsAll) => {
        const live = isPrepared ? "hook" : "none";
        await flushVolume(job);
        await store(job, restic, { disk, consistency: isStopped ? "stopped" : live, rereadsAll });
      }),
    );
  } finally {
    stopWatching?.();
  }
}

/** `keepsTimes`: the snapshot has the volume's own inodes and times. */
async function storeSnapshot(job: Job, driver: DiskDriver, restic: Restic, keepsTimes: boolean): Promise<void> {
  const { volume } = job.order;
  const storeOne = async (rereadsAll: boolean): Promise<void> => {
    const consistency = await takeSnapshot(job, backupSnapshot);
    // The snapshot of a qcow2 image lies inside the file that a machine would open.
    const stopWatching = isImage(job.order.driver) ? job.restartOnWriter() : undefined;
    const opened = await driver.openSnapshot(volume, backupSnapshot, job.withRoom).finally(stopWatching);
    try {
      await store(job, restic, { disk: opened, consistency, rereadsAll });
    } finally {
      await opened.close();
    }
  };
  try {
    await (keepsTimes ? whileTimesAreWatched(job, storeOne) : storeOne(true));
  } finally {
    await driver.deleteSnapshot(volume, backupSnapshot);
  }
}

function store(job: Job, restic: Restic, reading: Reading): Promise<void> {
  // A machine's copy has just been made, and a folder without a writer stays as it is now.
  job.outcome.capturedAt ??= Date.now();
  return job.inSlot(() => upload(job, restic, reading));
}

async function upload(job: Job, restic: Restic, { disk, consistency, rereadsAll }: Reading): Promise<void> {
  const { volume, tenant, at, exclude = [] } = job.order;
  const isLive = consistency === "hook" || consistency === "none";
  const { root, ...source } = await describeSource(disk, isLive ? entranceOf(job) : inFolder, exclude);
  const tags = [...tagsOf(job, consistency), ...(await packSecrets(job, restic))];
  if (!isLive && job.outcome.capturedAt !== undefined) tags.push(captureTimeTag(job.outcome.capturedAt));
  const { omission, ...made } = await runBackup(job, restic, { ...source, host: hostOf(volume, tenant), at, tags, rereadsAll });
  if (isLive) job.outcome.capturedAt = Date.now();
  try {
    // Files that a running program has deleted meanwhile are no loss.
    if (omission !== null && !(isLive && omission.isDeleted)) throw explainOmission(omission);
    await job.refuseIfMoved();
  } catch (error) {
    await forgetAttempts(job, restic);
    throw error;
  }
  // With `root` in the catalog a restore would not read the tags, and so not learn what is left out.
  job.outcome.backup = { ...made, consistency, ...(root !== undefined && exclude.length === 0 && { root }) };
}
