/** A backup of one volume. What its tags mean is in docs/internals/volume-backups.md. */
import { opendir, stat } from "node:fs/promises";
import type { Consistency } from "@aether/core/volume-job/shapes";
import { noData, type Disk } from "../runtime/disks/content.ts";
import { FolderContent, isFolder } from "../runtime/disks/folder-content.ts";
import { betweenHooks } from "./hooks.ts";
import { diskFile, hostOf, type Job } from "./job.ts";
import { countOf, messageOf, shortId } from "./restic-output.ts";
import { lacksRepository, ResticError, type Restic } from "./restic.ts";
import { takeSnapshot } from "./snapshots.ts";

/** No operator's snapshot has a dot. With the same path each time, restic reads only the files that have changed. */
export const backupSnapshot = "aether.backup";

export async function backUp(job: Job): Promise<void> {
  const { volume, sizeBytes, policy } = job.order;
  const [driver, restic] = [await job.driver(), await job.restic()];
  if (!(await driver.has(volume))) throw noData(volume);
  if (job.isResumed) await forgetAttempts(job, restic);
  const isStopped = job.writer() === undefined;
  if (driver instanceof FolderContent && (isStopped || policy.method !== "snapshot")) {
    const stopWatching = isStopped ? job.restartOnWriter() : undefined;
    const disk = await driver.attach(volume, sizeBytes, "folder");
    return betweenHooks(job, (isPrepared) =>
      store(job, restic, disk, isStopped ? "stopped" : isPrepared ? "hook" : "none"),
    ).finally(stopWatching);
  }
  try {
    const consistency = await takeSnapshot(job, backupSnapshot);
    const opened = await driver.openSnapshot(volume, backupSnapshot);
    try {
      await store(job, restic, opened, consistency);
    } finally {
      await opened.close();
    }
  } finally {
    await driver.deleteSnapshot(volume, backupSnapshot);
  }
}

async function store(job: Job, restic: Restic, disk: Disk, consistency: Consistency): Promise<void> {
  const location = job.order.policy.repository?.location ?? "";
  try {
    await upload(job, restic, disk, consistency);
  } catch (error) {
    if (!lacksRepository(error)) throw error;
    const refresh = `aether volume backups ${job.order.volume} --refresh`;
    if (!job.order.mayInit)
      throw new Error(`the repository ${location} is gone; mount it, or to begin anew: ${refresh}`, { cause: error });
    if (location.startsWith("/") && !(await isFolder(location)))
      throw new Error(`this node has no folder ${location}; make or mount it there`, { cause: error });
    job.say({ step: "making the repository" });
    await restic.run(["init"]);
    await upload(job, restic, disk, consistency);
  }
}

async function upload(job: Job, restic: Restic, disk: Disk, consistency: Consistency): Promise<void> {
  const { volume, tenant, cluster } = job.order;
  const { words, call, root } = await sourceOf(disk);
  const tags = [`cluster=${cluster}`, `job=${job.id}`, `consistency=${consistency}`].flatMap((tag) => ["--tag", tag]);
  let summary = messageOf("");
  const onLine = (line: string): void => {
    const message = messageOf(line);
    if (message["message_type"] === "summary") summary = message;
    else if (message["message_type"] === "status")
      job.say({ step: "backing up", doneBytes: countOf(message["bytes_done"]), totalBytes: countOf(message["total_bytes"]) });
  };
  job.say({ step: "backing up" });
  await restic
    .run(["backup", "--json", "--host", hostOf(volume, tenant), ...tags, ...words], { ...call, onLine })
    .catch(async (error: unknown) => {
      // Exit code 3: it has stored a backup that lacks files. Those that a running program has deleted meanwhile are no loss.
      if (!(error instanceof ResticError) || error.code !== 3) throw error;
      const unread = error.errors.split("\n").filter((line) => line.includes('"message_type":"error"'));
      if (["hook", "none"].includes(consistency) && unread.length > 0 && unread.every(isVanished)) return;
      await forgetAttempts(job, restic);
      throw error;
    });
  const id = shortId(summary["snapshot_id"]);
  if (id === undefined) throw new Error("restic has named no backup");
  const [bytes, addedBytes] = [countOf(summary["total_bytes_processed"]), countOf(summary["data_added"])];
  job.outcome.backup = { id, bytes, addedBytes, consistency, ...(root !== undefined && { root }) };
}

/** restic 0.14 gives the errno, later releases its text. */
const isVanished = (line: string): boolean => /"Err":2\b|no such file or directory/.test(line);

/** restic stores neither the owner and mode of ".", nor a folder with nothing in it. */
async function sourceOf({ type, path }: Disk) {
  if (type === "device") return { words: ["--stdin", "--stdin-filename", diskFile], call: { input: path } };
  const [{ uid, gid, mode }, folder] = [await stat(path), await opendir(path)];
  const isEmpty = (await folder.read().finally(() => void folder.close())) === null;
  const root = `${uid}:${gid}:${(mode & 0o7777).toString(8)}`;
  return isEmpty
    ? {
        words: ["--tag", `root=${root}`, "--tag", "empty=true", "--stdin", "--stdin-filename", "empty"],
        call: { input: "/proc/version" },
      }
    : { words: ["--tag", `root=${root}`, "."], call: { cwd: path }, root };
}

/** So a job leaves at most one backup, and only one that it has reported. */
async function forgetAttempts(job: Job, restic: Restic): Promise<void> {
  const left = await restic.list("--tag", `job=${job.id}`).catch((error: unknown) => {
    if (lacksRepository(error)) return [];
    throw error;
  });
  if (left.length > 0) await restic.run(["forget", ...left.map(({ id }) => id)]);
}
