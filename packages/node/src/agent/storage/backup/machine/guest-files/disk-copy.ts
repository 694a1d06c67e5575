/** The copy of one disk of a backup, from which files are read. It stays for a while, so that a person can look around in it. */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { makeRunFolder } from "../../../../workloads/runtime/launcher.ts";
import { claimEngineUid, findEngineUser } from "../../../../workloads/runtime/vm/engine-user.ts";
import { diskFile, type Job } from "../../job.ts";
import { countChunks, readManifest, restoreDisk } from "../restore-disks.ts";
import { isShortOfRoom, makeScratch, removeScratch, withoutNetwork, withScratchRoom, type Scratch } from "../scratch.ts";
import { ConfinedDisk } from "./confined-disk.ts";

interface Copy {
  /** The backup's full id, the disk and the tenant. */
  readonly key: string;
  readonly scratch: Scratch;
  readonly disk: ConfinedDisk;
}

const keptMs = 15 * 60_000;
const roomCheckMs = 5_000;
/** By the agent's data folder: the one copy that no job uses. A job takes it out of here, so no two jobs share one. */
const idle = new Map<string, { readonly copy: Copy; readonly timer: NodeJS.Timeout }>();

/** The caller has checked that the job may read the backup. */
export async function withDiskCopy(
  job: Job,
  backup: string,
  name: string,
  use: (disk: ConfinedDisk) => Promise<void>,
): Promise<void> {
  const dataDir = job.folder.path;
  const key = JSON.stringify([backup, name, job.order.tenant]);
  const kept = takeIdle(dataDir);
  if (kept?.key !== key) await discard(dataDir, kept);
  const copy = kept?.key === key ? kept : { key, ...(await makeCopy(job, backup, name)) };
  try {
    await use(copy.disk);
  } finally {
    await keepIdle(dataDir, copy);
  }
}

/** No account of the node has room for the copy, so it gives way as soon as the disk runs short. */
async function keepIdle(dataDir: string, copy: Copy): Promise<void> {
  const until = performance.now() + keptMs;
  async function review(): Promise<void> {
    const mustGo = performance.now() > until || (await isShortOfRoom(copy.scratch));
    if (mustGo && idle.get(dataDir)?.copy === copy) await discard(dataDir, takeIdle(dataDir));
  }
  const other = takeIdle(dataDir);
  idle.set(dataDir, { copy, timer: setInterval(() => void review(), roomCheckMs).unref() });
  await discard(dataDir, other);
  await review();
}

function takeIdle(dataDir: string): Copy | undefined {
  const entry = idle.get(dataDir);
  idle.delete(dataDir);
  clearInterval(entry?.timer);
  return entry?.copy;
}

/** The agent's next start removes a copy that is left. */
async function discard(dataDir: string, copy: Pick<Copy, "scratch"> | undefined): Promise<void> {
  if (copy !== undefined) await removeScratch(dataDir, copy.scratch).catch(() => undefined);
}

async function makeCopy(job: Job, backup: string, name: string): Promise<Omit<Copy, "key">> {
  const disks = (await readManifest({ restic: await job.restic(), backup })).disks.filter(({ bytes }) => bytes !== null);
  const stored = disks.find((each) => each.name === name);
  if (stored === undefined) throw new Error(`the backup has no disk ${name}, only ${disks.map((each) => each.name).join(", ")}`);
  const isolation = await withoutNetwork(job.order.tenant);
  const scratch = await makeScratch(job.folder.path, `files.${randomBytes(8).toString("hex")}`);
  try {
    const onChunk = countChunks(job, `copying the disk ${name} from the backup`, [stored]);
    await withScratchRoom(scratch, job.signal, async (signal) =>
      restoreDisk({ restic: await job.restic(signal), backup, signal, onChunk }, stored, {
        type: "folder",
        path: scratch.folder,
      }),
    );
    const user = await findEngineUser(scratch, await claimEngineUid(scratch, makeRunFolder(scratch)));
    return { scratch, disk: await ConfinedDisk.open(join(scratch.folder, diskFile), user, isolation) };
  } catch (error) {
    await discard(job.folder.path, { scratch });
    throw error;
  }
}
