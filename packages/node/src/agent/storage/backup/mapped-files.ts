/**
 * Files that a program writes through a memory mapping. restic skips a file whose times are as in the last backup, but a write to a mapped
 * page that is already dirty changes no time. Two steps close that gap:
 * - Before the backup all pages are flushed. From then on, the first write to each page gives its file a new time.
 * - After the backup, the files that were written since the flush get a new ctime. They may have dirty pages again, which can change after
 *   restic has read them.
 */
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { isMirrored } from "@aether/core/internal/workloads/spec/drivers";
import { runTool } from "../../workloads/runtime/tool.ts";
import { slow } from "../drivers/content.ts";
import { mayBeInMemory } from "../drivers/in-memory.ts";
import { isPooled, type Job } from "./job.ts";

/** Files' times are coarse, and a file server's clock may differ. */
const slackMs = 60_000;

/** Whether a snapshot has the volume's own inodes and times, and lacks what is not flushed. A copy of a folder has neither fault. */
export const sharesFileTimes = ({ order }: Job): boolean => !order.machine && isPooled(order);

export async function flushVolume(job: Job): Promise<void> {
  const folder = await findFolder(job);
  if (folder !== undefined) await runTool("sync", ["--file-system", folder], { ...slow, signal: job.signal });
}

/**
 * Runs a backup, which must flush the volume before it reads. `rereadsAll` tells it that the last backup may have ended without the second
 * step: one of an earlier release, of an agent that died, or of an agent that may not touch the files.
 */
export async function whileTimesAreWatched(job: Job, backUp: (rereadsAll: boolean) => Promise<void>): Promise<void> {
  const notes = await job.notes();
  const isTrusted = (await notes.values("times")).includes("trusted");
  const since = Date.now() - slackMs;
  await notes.set("times", null);
  let isBackedUp = false;
  try {
    await backUp(!isTrusted);
    isBackedUp = true;
  } finally {
    // A backup that has failed may be in the repository all the same. On a full disk the note cannot be made, which only costs time.
    if ((isBackedUp || isTrusted) && (await succeeds(touchWrittenSince(job, since))))
      await succeeds(notes.set("times", "trusted"));
  }
}

/** Setting the access time, as a read would, renews the ctime. It follows no link at the end of a path, and makes no file. */
async function touchWrittenSince(job: Job, since: number): Promise<void> {
  const folder = await findFolder(job);
  if (folder === undefined) return;
  if (await mayBeInMemory(folder)) throw new Error("a file system in memory flushes no page, so its times tell nothing");
  const written = ["-ignore_readdir_race", "-type", "f", "-newermt", `@${Math.floor(since / 1_000)}`];
  await runTool("find", [`${folder}/`, ...written, "-exec", "touch", "-a", "-c", "-h", "--", "{}", "+"], slow);
}

/** None for a device, and for a DRBD volume that nothing has mounted. */
async function findFolder(job: Job): Promise<string | undefined> {
  if (isMirrored(job.order.driver) && job.writer() === undefined) return undefined;
  const { type, path } = await (await job.driver()).attachReader(job.order.volume);
  return type === "folder" ? path : undefined;
}
