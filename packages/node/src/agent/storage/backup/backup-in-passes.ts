/** Backs up a folder that is in use, with room and a pause only for what changes meanwhile. The backup has two parts (two-parts.ts). */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import type { FirstPass } from "../capture/first-pass.ts";
import type { FolderCapture } from "../capture/folder-capture.ts";
import { changesName } from "../capture/parts.ts";
import { inFolder } from "../capture/tree.ts";
import { withScratch } from "../drivers/folder-content.ts";
import { listEntries } from "./backup-files.ts";
import { packSecrets } from "./data-secrets.ts";
import { hostOf, type Job } from "./job.ts";
import { whileTimesAreWatched } from "./mapped-files.ts";
import { refuseSecondMoment } from "./moment.ts";
import { endCapture, entranceOf, withCapture } from "./passes.ts";
import { captureTag, secondHostOf, unchangedTag } from "./two-parts.ts";
import { describeSource, forgetAttempts, NothingRead, readRoot, runBackup, tagsOf, type Uploaded } from "./upload.ts";

/** To forget takes the repository's exclusive lock, and the set's other jobs wait for this one's fault. The next upkeep forgets what is left. */
const forgetMs = 10_000;
/** restic gets all paths of a listing in one argument, which the kernel limits. With more, it lists the whole backup. */
const listedBytesMax = 20_000;

export async function backUpInPasses(job: Job): Promise<void> {
  refuseSecondMoment(job);
  const { volume, sizeBytes, exclude = [] } = job.order;
  const { path: place } = await (await job.driver()).attach(volume, sizeBytes, "folder");
  try {
    await whileTimesAreWatched(job, (rereadsAll) =>
      withScratch(place, (scratch) =>
        withCapture(job, scratch, exclude, (guarded, begin) => storeParts(guarded, begin, rereadsAll)),
      ),
    );
  } catch (error) {
    if (!job.signal.aborted && job.outcome.backup === undefined)
      await succeeds(job.restic(AbortSignal.timeout(forgetMs)).then((brief) => forgetAttempts(job, brief)));
    throw error;
  }
}

async function storeParts(job: Job, begin: () => Promise<FolderCapture>, rereadsAll: boolean): Promise<void> {
  const restic = await job.restic(job.signal);
  const { volume, tenant, at, cluster, exclude = [] } = job.order;
  const host = hostOf(volume, tenant);
  const pairTag = `${captureTag}=${randomUUID().slice(0, 8)}`;
  let capture!: FolderCapture;
  let first!: Uploaded;
  let isEmpty = false;
  async function storeFirst(skipsFiles: boolean): Promise<void> {
    const source = await describeSource({ type: "folder", path: await job.place() }, entranceOf(job), exclude, { skipsFiles });
    isEmpty = source.isEmpty;
    first = await runBackup(job, restic, { ...source, host, at, tags: [...tagsOf(job, "none"), pairTag], rereadsAll });
  }
  // The capture begins in the slot, so that no changes pile up while the job waits for it.
  await job.inSlot(async () => {
    capture = await begin();
    // A folder whose only file is renamed all the time may be empty to restic. All of it is a change then.
    await storeFirst(false).catch((error: unknown) => {
      if (!(error instanceof NothingRead)) throw error;
      return storeFirst(true);
    });
  });

  const firstPass: FirstPass = {
    hasGaps: isEmpty || first.omission?.isDeleted === false,
    async *list(folders, isRecursive) {
      const isLong = folders.reduce((sum, { length }) => sum + length + 2, 0) > listedBytesMax;
      if (!isEmpty)
        yield* isLong ? listEntries(restic, first.id, [""], true) : listEntries(restic, first.id, folders, isRecursive);
    },
  };
  const { folder, isUnchanged, grownBytes, consistency } = await endCapture(job, capture, firstPass);

  const root = await readRoot(join(folder, changesName));
  const bytes = Math.max(0, (isEmpty ? 0 : first.bytes) + grownBytes);
  const tags = [`cluster=${cluster}`, `job=${job.id}`, pairTag, `consistency=${consistency}`, `root=${root}`, `bytes=${bytes}`];
  if (isUnchanged) tags.push(`${unchangedTag}=true`);
  await job.inSlot(async () => {
    const second = await runBackup(job, restic, {
      words: ["."],
      through: [inFolder, folder],
      host: secondHostOf(host),
      // Thus `latest` never means a second part to restic.
      at: at - 1,
      tags: [...tags, ...(await packSecrets(job, restic))],
      rereadsAll: true,
    });
    if (second.omission !== null) throw new Error(second.omission.text);
    await job.refuseIfMoved();
    job.outcome.backup = {
      id: isUnchanged ? first.id : second.id,
      bytes,
      addedBytes: first.addedBytes + second.addedBytes,
      consistency,
      // With `root` in the catalog a restore would not read the tags, and so learn of no other part.
      ...(isUnchanged && !isEmpty && exclude.length === 0 && { root }),
    };
  });
}
