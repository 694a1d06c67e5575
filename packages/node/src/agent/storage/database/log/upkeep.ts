/** Checks the logs of a volume's database, and removes what its window no longer needs (docs/internals/storage.md). */
import { restoreWindowMsOf } from "@aether/core/internal/storage/database/window";
import { nameIn, type Job } from "../../backup/job.ts";
import { isRemovable, type Claimed } from "../../backup/ownership.ts";
import { DamagedPiece } from "./store.ts";
import { isPresentLog, openLog, type VolumeLog } from "./volume-logs.ts";

/** Reads back this share of the pieces, chosen at random. */
export async function verifyLogs(job: Job, logs: readonly VolumeLog[], percent: number): Promise<void> {
  for (const log of logs) {
    const sample = log.pieces.filter(() => Math.random() * 100 < percent);
    if (sample.length === 0) continue;
    job.reportProgress({ step: `verifying, with ${percent}% of the database's log` });
    try {
      await (await openLog(job, log)).read(sample, {});
    } catch (cause) {
      if (!(cause instanceof DamagedPiece)) throw cause;
      const volumeName = nameIn(job.order);
      const remedy = `delete that file, which leaves a gap up to the next backup, and run: aether volume backup create ${volumeName}`;
      throw new Error(`${cause.message}; no restore gets past it, so ${remedy}`, { cause });
    }
  }
}

/**
 * Resolves with the backups that the window needs, whatever the retention rules say. Call it before the rules apply: a log is found only
 * by its base backups. As with backups, a cluster removes only what it has written itself.
 */
export async function expireLogs(job: Job, logs: readonly VolumeLog[]): Promise<readonly Claimed[]> {
  const { policy, at, cluster } = job.order;
  const windowMs = restoreWindowMsOf(policy);
  const windowFrom = at - (windowMs ?? 0);
  const needed: Claimed[] = [];
  for (const log of logs.filter((each) => each.owner.cluster === cluster)) {
    const plan = log.history.planRetention(windowFrom);
    // The log that is being written keeps its end however old that is, because a database that has stopped goes on from there.
    const isPresent = windowMs !== null && log === logs.at(-1) && isPresentLog(job, log.owner);
    const isOver = !isPresent && log.pieces.every((piece) => piece.at < windowFrom);
    const spent = isOver ? log.pieces.toSorted((a, b) => a.at - b.at) : plan.spentPieces;
    const backups = plan.neededBases.map(({ backup }) => backup);
    if (!isOver) needed.push(...backups);
    if (spent.length === 0 || !backups.every((backup) => isRemovable(job.order, backup))) continue;
    job.reportProgress({ step: "removing the old part of the database's log" });
    await (await openLog(job, log)).remove(spent, at);
  }
  return needed;
}
