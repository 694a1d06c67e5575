/** Backs up all disks of a machine as one snapshot of restic. */
import { randomBytes } from "node:crypto";
import { mkdir, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { bootFilesOf } from "@aether/core/internal/storage/job/machine-files";
import type { Consistency, VmCapture } from "@aether/core/internal/storage/job/shapes";
import { listFolder } from "@aether/system/internal/durable-file";
import { removeFolder } from "../../../workloads/runtime/remove-tree.ts";
import { refuseOverEarlier } from "../backup.ts";
import { roomIn, whileRoomLasts } from "../disk-space-guard.ts";
import { captureTimeTag } from "../capture-time.ts";
import { packSecrets } from "../data-secrets.ts";
import { hostOf, type Job } from "../job.ts";
import { diskTag, machineOf } from "../machine-tags.ts";
import type { Stored } from "../restic-output.ts";
import { prepareRepository } from "../repositories/prepare.ts";
import type { Restic } from "../restic.ts";
import { endLeftCapture, listNamedVolumes, withCapture, type Captured } from "./capture.ts";
import { diskFolder, firmwareNames, indexFile, isNamedByContent, manifestFile, type Manifest } from "./format.ts";
import { ChunkReader } from "./read-chunks.ts";
import { BackupTree } from "./tree.ts";
import { partialHostOf, UnusableParent, Upload } from "./upload.ts";

interface Parent {
  readonly id: string;
  readonly moment: string | undefined;
  readonly files: readonly (readonly [string, number])[];
}

/** The most that is staged before it is stored. Tests lower it. */
export const staging = { bytesMax: 16 * 2 ** 30 };

const consistencies = { stopped: "stopped", quiesced: "frozen", crash: "snapshot" } as const satisfies Record<
  string,
  Consistency
>;

const workFolderOf = (job: Job): string => join(job.folder.path, "machine-backups", job.id);

export async function backUpMachine(job: Job): Promise<void> {
  const restic = await job.restic();
  await prepareRepository(job, restic);
  const stored = await listWithoutLeftovers(job, restic);
  for (const volume of job.order.scheduled === true ? listNamedVolumes(job) : [])
    if ((await (await job.on(volume).notes()).values("began")).includes("empty"))
      await refuseOverEarlier(job, stored, volume.volume);
  const parent = await readParent(job, restic, stored);
  await attempt(job, restic, parent).catch((error: unknown) => {
    if (!(error instanceof UnusableParent) || parent === undefined) throw error;
    return attempt(job, restic, undefined);
  });
  for (const volume of listNamedVolumes(job)) await (await job.on(volume).notes()).set("began", null);
}

/** Undoes what an agent that died has left of the job. */
export async function endLeftBackup(job: Job): Promise<void> {
  try {
    await endLeftCapture(job);
  } finally {
    await removeFolder(workFolderOf(job));
  }
}

/** Forgets what earlier attempts of this job have stored, and the parts of any that failed. */
async function listWithoutLeftovers(job: Job, restic: Restic): Promise<readonly Stored[]> {
  const stored = await restic.list();
  const isOurs = ({ tags }: Stored): boolean => tags.get("cluster") === job.order.cluster;
  const left = stored.filter((each) => isOurs(each) && (each.tags.get("job") === job.id || each.host === partialHostOf(job)));
  if (left.length > 0) await restic.run(["forget", ...left.map(({ id }) => id)]);
  return stored.filter((each) => !left.includes(each));
}

/** The machine's newest backup. One of this cluster is preferred, because only its bitmaps can be there. */
async function readParent(job: Job, restic: Restic, stored: readonly Stored[]): Promise<Parent | undefined> {
  const { vm, tenant, cluster, at } = job.order;
  const own = stored.filter(
    (each) => each.host === hostOf(vm?.instance ?? "", tenant) && machineOf(each) !== undefined && each.at <= at,
  );
  const parent = own.findLast(({ tags }) => tags.get("cluster") === cluster) ?? own.at(-1);
  if (parent === undefined) return undefined;
  const files: [string, number][] = [];
  let isDamaged = false;
  const onLine = (line: string): void => {
    const [, path = "", bytes] = /^(\S+) (\d{1,15})$/.exec(line) ?? [];
    if (isNamedByContent(path)) files.push([path, Number(bytes)]);
    else isDamaged = true;
  };
  // A backup must succeed although an earlier one is damaged. The verification that follows reports that.
  await restic.run(["dump", "--no-lock", parent.id, `/${indexFile}`], { onLine }).catch(() => (isDamaged = true));
  job.signal.throwIfAborted();
  const moment = /^[0-9a-f]{16}$/.exec(parent.tags.get("moment") ?? "")?.[0];
  return isDamaged ? undefined : { id: parent.id, moment, files };
}

async function attempt(job: Job, restic: Restic, parent: Parent | undefined): Promise<void> {
  const scratch = workFolderOf(job);
  const tree = new BackupTree(join(scratch, "tree"), parent?.files ?? []);
  const upload = new Upload(job, restic, tree, parent?.id);
  const span = { since: parent?.moment, until: randomBytes(8).toString("hex") };
  const secretTags = await packSecrets(job, restic);
  await mkdir(tree.folder, { recursive: true, mode: 0o700 });
  try {
    const captures: VmCapture[] = [];
    let capturedAt = 0;
    await withCapture(job, { span, scratch, tree: tree.folder }, (captured) => {
      captures.push(captured.capture);
      capturedAt = Date.now();
      return whileRoomLasts(
        () => roomIn(scratch),
        (full) => stageDisks(job, captured, { tree, upload, signal: AbortSignal.any([job.signal, full]) }),
        "the node's own disk; make room in the agent's data folder",
      );
    });
    await stageBootFiles(job, tree);
    const [capture = { consistency: "crash", pauseMs: 0 }] = captures;
    const consistency = consistencies[capture.consistency];
    const diskTags = listNamedVolumes(job).map(({ volume }, at) => `${diskTag(at)}=${volume}`);
    const captureTags = [`consistency=${consistency}`, `moment=${span.until}`, captureTimeTag(capturedAt)];
    const backup = await upload.finish([...captureTags, ...diskTags, ...secretTags]);
    job.outcome.capturedAt = capturedAt;
    job.outcome.backup = { ...backup, consistency };
    job.outcome.capture = capture;
  } finally {
    await removeFolder(scratch);
  }
}

interface Staging {
  readonly tree: BackupTree;
  readonly upload: Upload;
  readonly signal: AbortSignal;
}

/** Stages the chunks that have changed, and the manifest. */
async function stageDisks(job: Job, { exports }: Captured, { tree, upload, signal }: Staging): Promise<void> {
  const done = new AbortController();
  const stagedBytesMax = Math.min(staging.bytesMax, (await roomIn(tree.folder)).freeBytes / 4);
  try {
    const readers = new Map<string, ChunkReader>();
    for (const [name, each] of exports) readers.set(name, await ChunkReader.open(each, AbortSignal.any([signal, done.signal])));
    const sizes = new Map([...readers].map(([name, { sizeBytes }]) => [name, sizeBytes]));
    const totalBytes = [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0);
    tree.keepOnly(sizes, listBootFiles(job));
    let passedBytes = 0;
    job.outcome.readBytes = 0;
    for (const [name, reader] of readers) {
      for await (const { offset, content, readBytes } of reader.chunks()) {
        signal.throwIfAborted();
        job.outcome.readBytes += readBytes;
        job.reportProgress({ step: "reading the disks", doneBytes: passedBytes + offset, totalBytes });
        await tree.setChunk(name, offset, content);
        if (tree.stagedBytes >= stagedBytesMax) await upload.storePart(signal);
      }
      passedBytes += reader.sizeBytes;
    }
    await writeManifest(job, tree, sizes);
  } finally {
    done.abort();
  }
}

async function writeManifest(job: Job, tree: BackupTree, sizes: ReadonlyMap<string, number>): Promise<void> {
  const disks: Manifest["disks"][number][] = [];
  for (const { name } of listNamedVolumes(job)) {
    const files = await listFolder(join(tree.folder, diskFolder(name)));
    const firmware = firmwareNames.filter((file) => files.includes(file));
    disks.push({ name, bytes: sizes.get(name) ?? null, chunks: tree.countChunks(name), firmware });
  }
  const manifest: Manifest = { format: 1, instance: job.order.vm?.instance ?? "", definition: job.order.definition, disks };
  await writeFile(join(tree.folder, manifestFile), `${JSON.stringify(manifest, null, 2)}\n`);
}

const listBootFiles = ({ order: { definition } }: Job): readonly string[] =>
  definition === undefined ? [] : bootFilesOf(definition.template).map(({ digest }) => digest);

async function stageBootFiles(job: Job, tree: BackupTree): Promise<void> {
  for (const digest of listBootFiles(job)) {
    if (tree.hasArtifact(digest)) continue;
    const file = await job.artifacts.fetch(digest, job.signal);
    await tree.addArtifact(digest, file, (await stat(file)).size);
  }
}
