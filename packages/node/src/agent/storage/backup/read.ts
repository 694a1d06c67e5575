/** The job that serves a listing or a download of a backup's files. Nothing of them enters the log. */
import { once } from "node:events";
import { formatBackupPath, isBelow, parseBackupPath, type BackupFile } from "@aether/core/internal/storage/job/backup-path";
import { awaitsReaderStep, leftOutCode } from "@aether/core/internal/storage/job/limits";
import { padding, tarEnd, tarHeader, tarTypes } from "../../../host/tar.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { Entry } from "./backup-files.ts";
import { excludedIn, LeftOut, NotInBackup, notInBackup, Unreadable } from "./exclusions.ts";
import type { Job } from "./job.ts";
import type { Reader } from "./reader.ts";
import type { Restic } from "./restic.ts";
import { findBackup } from "./restore.ts";
import { findFiles, listFiles, readFile, readFolder, type Source } from "./stored-files.ts";

const notFoundCode = 3;
/** A reader that takes nothing for so long, as one behind a pager, must not hold up backups. */
const stalledMs = 300_000;

/** What a reader is sent. `path` has no escapes. */
type Sender = (action: Reader["request"]["action"], path: string, signal: AbortSignal) => AsyncIterable<Buffer | string>;

/** With `disk`, the files are the guest's, on that disk of a machine's backup. */
export async function read(job: Job, from: string, backup: string, disk: string | undefined): Promise<void> {
  const source = await findBackup(job, from, backup);
  if (disk !== undefined) return readGuestFiles(job, source, disk);
  await serve(job, async function* (action, path, signal) {
    const restic = await job.restic(signal);
    yield* action === "download" ? archive(restic, source, path) : listing(restic, source, path, action === "list-all");
  });
}

async function readGuestFiles(job: Job, source: Source, name: string): Promise<void> {
  const { withDiskCopy } = await import("./machine/guest-files/disk-copy.ts");
  const { listGuestFiles, packGuestFiles } = await import("./machine/guest-files/guest-files.ts");
  await withDiskCopy(job, source.id, name, (disk) =>
    serve(job, async function* (action, path, signal) {
      if (path !== name && !isBelow(path, name)) throw new NotInBackup(`the path does not begin with the disk ${name}`);
      if (action === "download") yield* packGuestFiles(disk, path, signal);
      else for await (const entry of listGuestFiles(disk, path, action === "list-all", signal)) yield lineOf(describe(entry));
    }),
  );
}

async function serve(job: Job, sender: Sender): Promise<void> {
  const accepted = job.acceptReader();
  job.reportProgress({ step: awaitsReaderStep });
  const { request, output, signal: gone, finish } = await accepted;
  job.reportProgress({ step: "sending files" });
  const stalled = new AbortController();
  const timer = setTimeout(() => stalled.abort(new Error("its reader has taken nothing for 5 minutes")), stalledMs);
  const signal = AbortSignal.any([job.signal, gone, stalled.signal]);
  async function* send(): AsyncGenerator<Buffer | string> {
    const path = parseBackupPath(request.path);
    if (path === null) throw new Error("the path leads out of the volume");
    for await (const piece of sender(request.action, path, signal)) {
      timer.refresh();
      yield piece;
    }
  }
  try {
    for await (const piece of send()) if (!output.write(piece)) await once(output, "drain", { signal });
    finish(0);
  } catch (error) {
    const reason = reasonOf(signal.aborted ? signal.reason : error);
    if (error instanceof LeftOut) finish(leftOutCode, error.message);
    else finish(error instanceof NotInBackup ? notFoundCode : 1, reason);
    // A wrong path, a guest's unreadable disk, or a reader that has had enough, is no fault of the job. Paths stay out of the job's row.
    if (!(error instanceof NotInBackup || error instanceof Unreadable) && !gone.aborted)
      throw new Error(reason, { cause: error });
  } finally {
    clearTimeout(timer);
  }
}

const lineOf = (file: BackupFile): string => `${JSON.stringify(file)}\n`;

async function* listing(restic: Restic, source: Source, path: string, isRecursive: boolean): AsyncGenerator<string> {
  let isFound = path === "";
  for await (const entry of listFiles(restic, source, [path], isRecursive)) {
    isFound = true;
    if (entry.path !== path || entry.type !== "folder") yield lineOf(describe(entry));
  }
  if (!isFound) throw notInBackup(source, path);
  for (const folder of excludedIn(source)) {
    const isChild = !folder.slice(path === "" ? 0 : path.length + 1).includes("/");
    if (isBelow(folder, path) && (isRecursive || isChild))
      yield lineOf({ path: formatBackupPath(folder), type: "excluded", bytes: null, mode: null, modifiedAt: null });
  }
}

const describe = ({ path, type, bytes, mode, modifiedAt }: Entry): BackupFile => ({
  path: formatBackupPath(path),
  type,
  bytes: type === "file" ? bytes : null,
  mode: mode.toString(8).padStart(3, "0"),
  modifiedAt: modifiedAt === 0 ? null : modifiedAt,
});

/** As a copy from an instance: a file is one entry, and a folder is "./" and what is below it. */
async function* archive(restic: Restic, source: Source, path: string): AsyncGenerator<Buffer> {
  const top = { type: "folder", mode: 0o700, modifiedAt: 0 } as const;
  const entry = path === "" ? top : (await findFiles(restic, source, [path])).get(path);
  if (entry === undefined) throw notInBackup(source, path);
  if (entry.type !== "file" && entry.type !== "folder")
    throw new NotInBackup(`${formatBackupPath(path)} is no file or folder; take the folder that holds it`);

  const header = { mode: entry.mode, mtimeS: Math.floor(entry.modifiedAt / 1_000) };
  if (entry.type === "file") {
    yield tarHeader({ ...header, name: "./file", size: entry.bytes });
    yield* exactly(readFile(restic, entry), entry.bytes);
  } else {
    yield tarHeader({ ...header, name: "./", type: tarTypes.folder });
    for await (const { body, name, ...inner } of readFolder(restic, source, path)) {
      yield tarHeader({ ...inner, name: `./${path === "" ? name : name.slice(path.length + 1)}` });
      yield* exactly(body, inner.size);
    }
  }
  yield tarEnd;
}

/** The body of a tar entry, with its padding. */
async function* exactly(body: AsyncIterable<Buffer>, size: number): AsyncGenerator<Buffer> {
  let count = 0;
  for await (const piece of body) {
    count += piece.length;
    if (count > size) break;
    yield piece;
  }
  // The size in a backup of live files is that of the moment when restic opened the file, and the content may be longer.
  if (count !== size) throw new Error("a file changed its size while it was backed up; restore it into the volume instead");
  yield padding(size);
}
