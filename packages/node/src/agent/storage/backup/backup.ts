/**
 * Backs up one volume to its restic repository. What the tags mean is in docs/internals/storage/volume-backups.md.
 * The writer is the instance that uses the volume, if one runs. Hooks are commands that run before and after the backup, to make its data
 * consistent.
 */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { Consistency } from "@aether/core/internal/storage/job/shapes";
import { sharedRepository } from "@aether/core/internal/storage/job/repository-names";
import { noData, type Disk } from "../drivers/content.ts";
import { FolderContent } from "../drivers/folder-content.ts";
import type { DiskDriver } from "../../workloads/runtime/runtime.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import { exclusionWords, literalPattern } from "./exclusions.ts";
import { packSecrets } from "./data-secrets.ts";
import { betweenHooks } from "./hooks.ts";
import { diskFile, hostOf, type Job } from "./job.ts";
import { withMachineCopy } from "./machine-copy.ts";
import { backupsFor, ownerTags } from "./ownership.ts";
import { flushVolume, sharesFileTimes, whileTimesAreWatched } from "./mapped-files.ts";
import { Omissions } from "./omissions.ts";
import { asCount, parseMessage, setTags, shortId, type Stored } from "./restic-output.ts";
import { prepareRepository } from "./repositories/prepare.ts";
import { isIncomplete, timeText, type Restic } from "./restic.ts";
import { listed, listIfThere } from "./retention-and-verify.ts";
import { afterRestoreTags } from "./after-restore.ts";
import { takeSnapshot } from "./snapshots.ts";
import { isImage } from "@aether/core/internal/workloads/spec/drivers";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import { takeSnapshotInStep } from "./set-snapshot.ts";

const inFolderWithoutLinksSource = embed(import.meta.url, "./in-folder-without-links.sh");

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
  if (!(await driver.has(volume))) throw noData(volume);
  if (job.isResumed) await forgetAttempts(job, restic);
  if (scheduled === true && (await notes.values("began")).includes("empty"))
    await refuseOverEarlier(job, (await job.repositories.list()).all, volume);
  await prepareRepository(job, restic);
  await readAndStore(job, driver, restic);
  // The note says that the volume began empty. It has a backup of its own now, so the schedule need not wait any more.
  await notes.set("began", null);
}

/**
 * Refuses a scheduled backup of a volume that began empty, if the repository has an earlier volume's data. After a loss, the new volume's
 * backup would be the newest, which a restore takes, and the retention rules would remove the good ones.
 */
export async function refuseOverEarlier(job: Job, stored: readonly Stored[], volume: string): Promise<void> {
  const { vm, storage } = job.order;
  const earlier = backupsFor(job.order, stored, volume);
  const hasEarlier = storage?.hasUnseenBackups === true || earlier.some(({ tags }) => !tags.has("empty"));
  // A shared repository that this cluster has never used may have anything.
  if (!hasEarlier && !(storage?.probesShared === true && (await job.repositories.exists(sharedRepository)))) return;
  if (vm === undefined) job.outcome.backups = listed(earlier);
  const restore = vm === undefined ? `volume restore ${volume}` : `workload restore ${vm.instance}`;
  const goOn = vm === undefined ? `volume backup create ${volume}` : `workload backup create ${vm.instance}`;
  throw new Error(
    `${volume} began empty, and the repository ${hasEarlier ? "has" : "may have"} backups of an earlier one, so the schedule waits; ` +
      `to get that data back: aether ${restore}; to go on with the new: aether ${goOn}`,
  );
}

/**
 * Chooses what restic reads, in this order:
 * 1. A volume that lies in files and belongs to a running QEMU machine: a copy of one moment, which QEMU makes. The policy has no say.
 * 2. A folder that nothing writes to: its files, unless they must be of the same moment as the other volumes of a set.
 * 3. The folder of a process or container, unless the policy asks for a snapshot: its live files.
 * 4. All else: a snapshot of the driver. For a folder, also a Firecracker machine's, that is a copy made in a pause.
 */
async function readAndStore(job: Job, driver: DiskDriver, restic: Restic): Promise<void> {
  const writer = job.writer();
  const isFolderDriver = driver instanceof FolderContent;
  if (writer?.template.vm?.engine === "qemu" && (isFolderDriver || isImage(job.order.driver)))
    return withMachineCopy(job, writer, (copy) => store(job, restic, { disk: copy, consistency: "snapshot", rereadsAll: true }));
  const mayReadLive = job.order.policy.method !== "snapshot" && writer?.template.kind !== "vm";
  const isInStep = job.order.set?.inStep === true;
  if (isFolderDriver && !isInStep && (writer === undefined || mayReadLive)) return storeInPlace(job, driver, restic);
  return storeSnapshot(job, driver, restic);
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

async function storeSnapshot(job: Job, driver: DiskDriver, restic: Restic): Promise<void> {
  const { volume } = job.order;
  const storeOne = async (rereadsAll: boolean): Promise<void> => {
    const consistency = await (job.order.set?.inStep === true ? takeSnapshotInStep : takeSnapshot)(job, backupSnapshot);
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
    await (sharesFileTimes(job) ? whileTimesAreWatched(job, storeOne) : storeOne(true));
  } finally {
    await driver.deleteSnapshot(volume, backupSnapshot);
  }
}

function store(job: Job, restic: Restic, reading: Reading): Promise<void> {
  return job.inSlot(() => upload(job, restic, reading));
}

async function upload(job: Job, restic: Restic, { disk, consistency, rereadsAll }: Reading): Promise<void> {
  const { volume, tenant, cluster, at, set, fullName, exclude = [] } = job.order;
  const isLive = consistency === "hook" || consistency === "none";
  const { words, through, root } = await prepareSource(
    disk,
    isLive && tenant !== null ? inFolderWithoutLinks : inFolder,
    exclude,
  );
  const tags = [
    `cluster=${cluster}`,
    `job=${job.id}`,
    `consistency=${consistency}`,
    ...ownerTags(job.order),
    ...afterRestoreTags(job.order),
    ...setTags(set, fullName, job.order.setNodeVolumes),
    ...(await packSecrets(job, restic)),
  ].flatMap((tag) => ["--tag", tag]);
  // Retention and restores go by the date, so it is the cluster's and not this node's.
  const options = ["--time", timeText(at), ...(rereadsAll ? ["--force"] : [])];
  let summary = parseMessage("");
  const onLine = (line: string): void => {
    const message = parseMessage(line);
    if (message["message_type"] === "summary") summary = message;
    else if (message["message_type"] === "status")
      job.reportProgress({
        step: "backing up",
        doneBytes: asCount(message["bytes_done"]),
        totalBytes: asCount(message["total_bytes"]),
      });
  };
  const omissions = new Omissions();
  async function forget(fault: unknown): Promise<never> {
    await forgetAttempts(job, restic);
    throw fault;
  }
  job.reportProgress({ step: "backing up" });
  await restic
    .run(["backup", "--json", "--host", hostOf(volume, tenant), ...tags, ...options, ...words], {
      through,
      onLine,
      onErrorLine: omissions.take,
    })
    .catch(async (error: unknown) => {
      const gravest = await omissions.gravest(disk.path);
      const fault = gravest && new Error(`${gravest.text}; check its owner and mode, or run the agent as root`, { cause: error });
      // "Incomplete" means that restic has stored a backup without some files. If it could read none, the omitted file explains more than its
      // error.
      if (!isIncomplete(error)) throw fault !== null && String(error).includes("snapshot is empty") ? fault : error;
      // Files that a running program has deleted meanwhile are no loss.
      if (!isLive || gravest?.isDeleted !== true) await forget(fault ?? error);
    });
  await job.refuseIfMoved().catch(forget);
  const id = shortId(summary["snapshot_id"]);
  if (id === undefined) throw new Error("restic has named no backup");
  const bytes = asCount(summary["total_bytes_processed"]);
  const addedBytes = asCount(summary["data_added"]);
  // With `root` in the catalog a restore would not read the tags, and so not learn what is left out.
  job.outcome.backup = { id, bytes, addedBytes, consistency, ...(root !== undefined && exclude.length === 0 && { root }) };
}

/** Shell scripts that restic is run through. $0 is the path of the data, and "$@" is restic's command. */
const inFolder = 'cd -- "$0" && exec "$@"';
const inFolderWithoutLinks = `exec unshare --mount --propagation slave sh -c ${quoted(inFolderWithoutLinksSource)} "$0" "$@"`;
/**
 * Gives restic the file as its standard input. A pipe would not do: restic would take the death of the program that fills it for the end of
 * the data.
 */
const fromFile = 'exec "$@" <"$0"';

/**
 * restic's arguments for this disk. restic stores neither the owner and mode of "." nor an empty folder, so tags record both. An empty volume
 * is backed up as one placeholder file.
 */
async function prepareSource({ type, path: given }: Disk, enter: string, exclude: readonly string[]) {
  const path = exclude.length === 0 ? given : (await runTool("realpath", ["--", given])).replace(/\n$/, "");
  if (type === "device") return { words: ["--stdin", "--stdin-filename", diskFile], through: [fromFile, path] as const };
  const root = await runTool("find", [`${path}/`, "-maxdepth", "0", "-printf", "%U:%G:%m"], { timeout: 30_000 });
  // restic also refuses a backup of which all is excluded.
  const notExcluded = exclude.flatMap((folder) => (folder.includes("/") ? [] : ["!", "-name", literalPattern(folder)]));
  const test = ["-mindepth", "1", "-maxdepth", "1", ...notExcluded, "-printf", "found", "-quit"];
  const hasFiles = (await runTool("find", [`${path}/`, ...test], { timeout: 30_000 })) !== "";
  const words = ["--tag", `root=${root}`, ...exclusionWords(path, exclude)];
  return hasFiles
    ? { words: [...words, "."], through: [enter, path] as const, root }
    : {
        words: [...words, "--tag", "empty=true", "--stdin", "--stdin-filename", "empty"],
        through: [fromFile, "/proc/version"] as const,
      };
}

/** Removes the backups that this job has stored, so that it leaves at most one, and only one that it has reported. */
export async function forgetAttempts(job: Job, restic: Restic): Promise<void> {
  const left = await listIfThere(restic, "--tag", `job=${job.id}`);
  if (left.length > 0) await restic.run(["forget", ...left.map(({ id }) => id)]);
}
