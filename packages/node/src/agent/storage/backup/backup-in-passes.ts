/** Backs up a folder that is in use, with room and a pause only for what changes meanwhile. The backup has two parts (two-parts.ts). */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import type { BackupDatabase, Consistency } from "@aether/core/internal/storage/job/shapes";
import type { FirstPass } from "../capture/first-pass.ts";
import type { Captured, FolderCapture } from "../capture/folder-capture.ts";
import { changesName } from "../capture/parts.ts";
import { inFolder } from "../capture/tree.ts";
import { withScratch } from "../drivers/folder-content.ts";
import { listEntries } from "./backup-files.ts";
import { captureTimeTag } from "./capture-time.ts";
import { packSecrets } from "./data-secrets.ts";
import { databaseTags } from "./database-tags.ts";
import { hostOf, type Job } from "./job.ts";
import { whileTimesAreWatched } from "./mapped-files.ts";
import { refuseSecondMoment } from "./moment.ts";
import { endCapture, entranceOf, withCapture } from "./passes.ts";
import type { Restic } from "./restic.ts";
import { captureTag, secondHostOf, unchangedTag } from "./two-parts.ts";
import {
  describeSource,
  forgetAttempts,
  NothingRead,
  readRoot,
  runBackup,
  tagsOf,
  type Source,
  type Uploaded,
} from "./upload.ts";

/** A first part that is stored. `pairTag` joins the second to it. `isRootEnough`: a restore needs no tag but `root`. */
export type FirstPart = Uploaded &
  FirstPass & { readonly pairTag: string; readonly isEmpty: boolean; readonly isRootEnough: boolean };

export type SecondPart = Omit<Captured, "removed"> & { readonly consistency: Consistency; readonly database?: BackupDatabase };

/** To forget takes the repository's exclusive lock, and the set's other jobs wait for this one's fault. The next upkeep forgets what is left. */
const forgetMs = 10_000;
/** restic gets all paths of a listing in one argument, which the kernel limits. With more, it lists the whole backup. */
const listedBytesMax = 20_000;

export async function backUpInPasses(job: Job): Promise<void> {
  await (await job.driver()).attach(job.order.volume, job.order.sizeBytes, "folder");
  await withTwoParts(job, (scratch, rereadsAll) =>
    withCapture(job, scratch, job.order.exclude ?? [], (guarded, begin) => storeParts(guarded, begin, rereadsAll)),
  );
}

/** `store` gets an empty folder beside the volume. If it fails, the part that it has stored is forgotten. */
export async function withTwoParts(job: Job, store: (scratch: string, rereadsAll: boolean) => Promise<void>): Promise<void> {
  refuseSecondMoment(job);
  const place = await job.place();
  try {
    await whileTimesAreWatched(job, (rereadsAll) => withScratch(place, (scratch) => store(scratch, rereadsAll)));
  } catch (error) {
    if (!job.signal.aborted && job.outcome.backup === undefined)
      await succeeds(job.restic(AbortSignal.timeout(forgetMs)).then((brief) => forgetAttempts(job, brief)));
    throw error;
  }
}

async function storeParts(job: Job, begin: () => Promise<FolderCapture>, rereadsAll: boolean): Promise<void> {
  const restic = await job.restic(job.signal);
  let capture!: FolderCapture;
  let first!: FirstPart;
  // The capture begins in the slot, so that no changes pile up while the job waits for it.
  await job.inSlot(async () => {
    capture = await begin();
    first = await storeLiveFolder(job, restic, rereadsAll);
  });
  await storeSecondPart(job, restic, first, await endCapture(job, capture, first));
}

/** `skipped`: paths that restic leaves out besides the policy's. A restore does not take them from the present data. */
export async function storeLiveFolder(job: Job, restic: Restic, rereadsAll: boolean, skipped: readonly string[] = []) {
  const folder = { type: "folder", path: await job.place() } as const;
  const store = async (skipsFiles: boolean): Promise<FirstPart> => {
    const source = await describeSource(folder, entranceOf(job), job.order.exclude ?? [], { skipsFiles, skipped });
    return storeFirstPart(job, restic, source, rereadsAll);
  };
  // A folder whose only file is renamed all the time may be empty to restic. All of it is a change then.
  return store(false).catch((error: unknown) => {
    if (!(error instanceof NothingRead)) throw error;
    return store(true);
  });
}

export async function storeFirstPart(job: Job, restic: Restic, source: Source, rereadsAll: boolean): Promise<FirstPart> {
  const { volume, tenant, at } = job.order;
  const { isEmpty } = source;
  const pairTag = `${captureTag}=${randomUUID().slice(0, 8)}`;
  const tags = [...tagsOf(job, "none"), pairTag];
  const first = await runBackup(job, restic, { ...source, host: hostOf(volume, tenant), at, tags, rereadsAll });
  return {
    ...first,
    pairTag,
    isEmpty,
    isRootEnough: source.root !== undefined,
    hasGaps: isEmpty || first.omission?.isDeleted === false,
    async *list(folders, isRecursive) {
      const isLong = folders.reduce((sum, { length }) => sum + length + 2, 0) > listedBytesMax;
      if (!isEmpty)
        yield* isLong ? listEntries(restic, first.id, [""], true) : listEntries(restic, first.id, folders, isRecursive);
    },
  };
}

export async function storeSecondPart(job: Job, restic: Restic, first: FirstPart, part: SecondPart): Promise<void> {
  const { volume, tenant, at, cluster, exclude = [] } = job.order;
  const { folder, isUnchanged, grownBytes, consistency, database } = part;
  const root = await readRoot(join(folder, changesName));
  const bytes = Math.max(0, (first.isEmpty ? 0 : first.bytes) + grownBytes);
  const tags = [
    `cluster=${cluster}`,
    `job=${job.id}`,
    first.pairTag,
    `consistency=${consistency}`,
    `root=${root}`,
    `bytes=${bytes}`,
  ];
  if (job.outcome.capturedAt !== undefined) tags.push(captureTimeTag(job.outcome.capturedAt));
  if (isUnchanged) tags.push(`${unchangedTag}=true`);
  if (database !== undefined) tags.push(...databaseTags(database));
  await job.inSlot(async () => {
    const second = await runBackup(job, restic, {
      words: ["."],
      through: [inFolder, folder],
      host: secondHostOf(hostOf(volume, tenant)),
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
      ...(isUnchanged && first.isRootEnough && exclude.length === 0 && { root }),
      ...(database && { database }),
    };
  });
}
