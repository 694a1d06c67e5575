/** The job that serves a listing or a download of a backup's files. Nothing of them enters the log. */
import { once } from "node:events";
import { formatBackupPath, isBelow, parseBackupPath, type BackupFile } from "@aether/core/internal/storage/job/backup-path";
import { awaitsReaderStep, leftOutCode } from "@aether/core/internal/storage/job/limits";
import { padding, readTar, tarEnd, tarHeader, tarTypes } from "../../../host/tar.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { findEntries, listEntries, withLastArguments, type Entry } from "./backup-files.ts";
import { excludedIn, LeftOut, NotInBackup, notInBackup, Unreadable } from "./exclusions.ts";
import type { Job } from "./job.ts";
import type { Reader } from "./reader.ts";
import type { Restic } from "./restic.ts";
import { findBackup, type Source } from "./restore.ts";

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
  // The backup of an empty volume holds a placeholder.
  for await (const entry of source.tags.has("empty") ? [] : listEntries(restic, source.id, [path], isRecursive)) {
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
  const top: Entry = { path, type: "folder", bytes: 0, mode: 0o700, modifiedAt: 0 };
  const isEmpty = source.tags.has("empty");
  const found = path === "" || isEmpty ? undefined : (await findEntries(restic, source.id, [path])).get(path);
  const entry = path === "" ? top : found;
  if (entry === undefined) throw notInBackup(source, path);
  if (entry.type !== "file" && entry.type !== "folder")
    throw new NotInBackup(`${formatBackupPath(path)} is no file or folder; take the folder that holds it`);

  const dump = restic.output(["dump", "--no-lock", source.id], withLastArguments(`/${path}`));
  const header = { mode: entry.mode, mtimeS: Math.floor(entry.modifiedAt / 1_000) };
  if (entry.type === "file") {
    yield tarHeader({ ...header, name: "./file", size: entry.bytes });
    yield* exactly(dump, entry.bytes);
  } else {
    yield tarHeader({ ...header, name: "./", type: tarTypes.folder });
    if (!isEmpty) yield* below(dump, path);
  }
  yield tarEnd;
}

/** restic names the entries of its archive from the top of the backup. */
async function* below(dump: AsyncIterable<Buffer>, folder: string): AsyncGenerator<Buffer> {
  for await (const { body, ...entry } of readTar(dump)) {
    const name = entry.name.replace(/^\/+/, "").replace(/\/$/, "");
    if (name === folder) continue;
    if (!isBelow(name, folder)) throw new Error("restic has given a file of another folder");
    yield tarHeader({ ...entry, name: `./${folder === "" ? name : name.slice(folder.length + 1)}` });
    yield* exactly(body, entry.size);
  }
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
