/** Stages new data beside the volume: a backup, or nothing. The driver swaps it in when the leader has ordered that. */
import { join } from "node:path";
import type { ReplayTarget } from "@aether/core/internal/storage/database/kinds";
import { formatBackupPath } from "@aether/core/internal/storage/job/backup-path";
import { firmwareFiles } from "@aether/core/internal/workloads/spec/firmware";
import { isShared, isStandalone } from "@aether/core/internal/workloads/spec/storage";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { Disk } from "../drivers/content.ts";
import { refuseForeignData } from "../drivers/data-notes.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import { excludedIn, notInBackup } from "./exclusions.ts";
import { unpackSecrets } from "./data-secrets.ts";
import { databaseOf } from "./database-tags.ts";
import { graft } from "./graft.ts";
import { diskFile, nameIn, type Job } from "./job.ts";
import { disksOf } from "./machine-tags.ts";
import { claimBackups } from "./ownership.ts";
import { keepReplacedData } from "./replaced-data.ts";
import type { Restic } from "./restic.ts";
import { findFiles, restoreFiles, type Source } from "./stored-files.ts";
import { mendLinks } from "./mend-links.ts";
import { restoreAcls } from "./top-acls.ts";
import { shownIdOf } from "./restic-output.ts";
import { partsOf } from "./two-parts.ts";
import { noteOriginal } from "../volumes/originals.ts";
import { isId } from "../../workloads/tasks/view.ts";

export async function restore(job: Job, from: string, backup: string, target?: ReplayTarget): Promise<void> {
  const { volume, sizeBytes, machine, tenant, node, location } = job.order;
  const driver = await job.driver();
  const notes = await job.notes();
  // Refuse another tenant's leftover data here: if the swap failed, the volume would start with it.
  if (await driver.has(volume)) await refuseForeignData(notes, tenant, isStandalone(volume));
  const replay = target && (await (await import("../database/log/replay-plan.ts")).planReplay(job, from, backup, target));
  const source = replay?.base.backup ?? (await findSource(job, from, backup));
  const database = machine ? undefined : databaseOf(source);
  await driver.replace(volume, sizeBytes, machine ? "device" : "folder", async (stage) => {
    await job.withRoom(async (withRoom) => {
      const downloadBase = (signal: AbortSignal) => downloadVolume({ ...job, signal }, source, from, stage);
      if (database === undefined) return downloadBase(withRoom);
      const { stageDatabase } = await import("../database/restore.ts");
      await stageDatabase({ ...job, signal: withRoom }, { source, database, replay, stage: stage.path, downloadBase });
    });
    await detachIfCopy(job, stage);
    await unpackSecrets(job, source);
    // Note this node as the writer before the swap. The former holder may see the same disk, and would otherwise set this data aside.
    if (location !== undefined && !isShared(job.order.driver)) await notes.add("node", node);
    await noteOriginOf(job, source, stage);
    const excluded = machine ? [] : excludedIn(source);
    await job.awaitSwap({ folders: excluded, stage: stage.path });
    await keepExcluded(job, excluded, stage.path);
    await keepReplacedData(job, job.order);
    await notes.set("tenant", tenant ?? "");
  });
  await notes.set("began", null);
  if (replay !== undefined) job.outcome.replayedTo = replay.reaches;
}

/** The order's `root` saves a call of restic, unless the job needs the backup's other tags. */
async function findSource(job: Job, from: string, backup: string): Promise<Source> {
  const { root, secrets, service } = job.order;
  if (root === undefined || secrets !== undefined || service !== undefined) return findBackup(job, from, backup);
  return { id: backup, host: from, tags: new Map([["root", root]]) };
}

/** The backup may be one of a whole machine, of which `from` is a disk. */
async function downloadVolume(job: Job, source: Source, from: string, stage: Disk): Promise<void> {
  const { signal } = job;
  const restic = await job.restic(signal);
  const diskNumber = disksOf(source).indexOf(from);
  if (diskNumber === -1) return download(job, restic, source, stage);
  job.reportProgress({ step: "restoring and verifying" });
  const { readManifest, restoreDisk } = await import("./machine/restore-disks.ts");
  const disk = (await readManifest({ restic, backup: source.id })).disks[diskNumber];
  if (disk === undefined) throw new Error(`the backup has no disk ${from}`);
  await restoreDisk({ restic, backup: source.id, signal }, disk, stage);
}

/** The backup may be another volume's, also one that had this volume's name under another id. */
export async function noteOriginOf(job: Job, { host }: Source, stage: Disk): Promise<void> {
  const [original = ""] = host.split("@", 1);
  if (original === job.order.volume || !isId(original)) return;
  await noteOriginal(await job.notes(), stage, original, await job.on({ ...job.order, volume: original }).notes());
}

export async function detachIfCopy({ order }: Job, stage: Disk): Promise<void> {
  if (order.fillsCopy === true) await (await import("../database/servers.ts")).detachCopy(stage.path);
}

/** The top folder keeps its owner and mode, which a container may have set. */
export async function empty(job: Job): Promise<void> {
  const { volume, sizeBytes } = job.order;
  const driver = await job.driver();
  await driver.replace(volume, sizeBytes, "folder", async (stage) => {
    await job.awaitSwap();
    if (await driver.has(volume)) {
      const present = await driver.attachReader(volume);
      await setRoot(stage.path, (await runTool("stat", ["-L", "-c", "%u:%g:%a", "--", present.path])).trim());
    }
    await keepReplacedData(job, job.order);
  });
}

/** Copies the folders that the backup has left out from the present data, because the restore would otherwise delete them. */
export async function keepExcluded(job: Job, folders: readonly string[], stage: string): Promise<void> {
  if (folders.length === 0) return;
  const driver = await job.driver();
  const present = (await driver.has(job.order.volume)) ? await driver.attachReader(job.order.volume) : undefined;
  const kept: string[] = [];
  const missing: string[] = [];
  await job.withRoom(async (signal) => {
    for (const folder of folders) {
      const isKept = present !== undefined && (await graft(present.path, stage, folder, "copy", signal)) === "done";
      (isKept ? kept : missing).push(formatBackupPath(folder));
    }
  });
  job.outcome.excluded = { kept, missing };
}

/** From then on the job works in the repository that has it. */
export async function findBackup(job: Job, from: string, backup: string): Promise<Source> {
  job.reportProgress({ step: "reading the repository" });
  const all = await job.repositories.listPresent();
  const [stored, other] = claimBackups(job.order, all, from).filter(
    (each) => shownIdOf(each) === backup || partsOf(each).some((id) => id.startsWith(backup)),
  );
  if (stored !== undefined && other === undefined) {
    job.repositories.select(stored);
    return stored;
  }
  const count = stored === undefined ? "no" : "more than one";
  throw new Error(
    `the repository has ${count} backup of ${nameIn(job.order, from)} with that id; see: aether volume backup list ${nameIn(job.order)} --refresh`,
  );
}

/** restic 0.14 tells no progress of a restore, but the kernel counts what it writes. */
async function download(job: Job, restic: Restic, source: Source, { type, path }: Disk): Promise<void> {
  let pid = 0;
  let bytesOfEarlierRuns = 0;
  let doneBytes = 0;
  const onStart = (started: number): void => {
    pid = started;
    bytesOfEarlierRuns = doneBytes;
  };
  const reportProgress = (): void => {
    const written = /^wchar: (\d+)/m.exec(textIn(`/proc/${pid}/io`))?.[1];
    // Between two runs of restic, the job's progress names the lock that the job waits for.
    if (written === undefined && pid !== 0) return;
    if (written !== undefined) doneBytes = bytesOfEarlierRuns + Number(written);
    job.reportProgress({ step: "restoring and verifying", ...(written !== undefined && { doneBytes }) });
  };
  const timer = setInterval(reportProgress, 1_000);
  reportProgress();
  try {
    // A machine gets only the content of known files: the backup may be a container's, with links to the node's files.
    if (job.order.machine) {
      const files = await findFiles(restic, source, type === "device" ? [diskFile] : [diskFile, ...Object.values(firmwareFiles)]);
      if (files.size === 0) throw notInBackup(source, diskFile);
      for (const [name, { snapshot, storedPath }] of files) {
        const output = type === "device" ? { through: ['exec "$@" >"$0"', path] as const } : { into: join(path, name) };
        await restic.read(["dump", snapshot, `/${storedPath}`], { ...output, onStart });
      }
    } else await restoreFiles(restic, source, path, { signal: job.signal, onStart });
  } finally {
    clearInterval(timer);
  }
  if (job.order.machine) return;
  await mendLinks(path, job.signal);
  await restoreAcls(path, source.tags);
  await setRoot(path, source.tags.get("root") ?? "");
}

/** `root` is UID:GID:MODE. Anything else changes nothing. */
async function setRoot(path: string, root: string): Promise<void> {
  const [, uid, gid, mode] = /^(\d{1,10}):(\d{1,10}):([0-7]{1,4})$/.exec(root) ?? [];
  if (mode === undefined) return;
  if (process.getuid?.() === 0) await runTool("chown", [`+${uid}:+${gid}`, "--", path]);
  // Five digits also clear the bits that a folder has inherited.
  await runTool("chmod", [mode.padStart(5, "0"), "--", path]);
}
