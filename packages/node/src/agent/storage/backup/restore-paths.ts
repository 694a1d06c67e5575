/**
 * Restores some files and folders. The new data is a copy of the present data, in which these paths are as in the backup. The copy is made
 * when the instance has stopped. So the swap is that of any restore: it is whole or not at all, and can be undone.
 */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { formatBackupPath, isBelow, parseBackupPath } from "@aether/core/internal/storage/job/backup-path";
import { databaseHeaderBytes, listJournalEndings } from "@aether/core/internal/storage/job/journal-files";
import { noData } from "../drivers/content.ts";
import { copyTree, scratchFolder } from "../drivers/folder-content.ts";
import { hasDisk } from "../drivers/limited-folder.ts";
import { excludedIn, notInBackup } from "./exclusions.ts";
import { graft } from "./graft.ts";
import { nameIn, type Job } from "./job.ts";
import { keepReplacedData } from "./replaced-data.ts";
import type { Restic } from "./restic.ts";
import { findBackup, keepExcluded, noteOriginOf } from "./restore.ts";
import { findFiles, readFile, restoreFiles, type Source, type StoredFile } from "./stored-files.ts";
import { removeFolder } from "../../workloads/runtime/remove-tree.ts";
import { shownIdOf } from "./restic-output.ts";

/** `endings`: those of a database's journals, which are restored or removed with it. */
interface Item {
  readonly path: string;
  readonly endings: readonly string[];
}

export async function restorePaths(job: Job, from: string, backup: string, written: readonly string[]): Promise<void> {
  const { volume, sizeBytes } = job.order;
  const driver = await job.driver();
  if (!(await driver.has(volume))) throw noData();
  const source = await findBackup(job, from, backup);
  const restic = await job.restic();
  const items = await findItems(job, restic, source, written);
  await driver.replace(volume, sizeBytes, "folder", async (stage) => {
    // A stage with a limit has no room for both versions of a large file. Otherwise the download lies where a rename brings it in.
    const place = await job.place();
    const downloaded = join(hasDisk(place) ? scratchFolder(place) : stage.path, `.aether-restore-${randomUUID()}`);
    job.reportProgress({ step: "restoring and verifying" });
    const only = items.flatMap(pathsOf);
    await job.withRoom(async (signal) => restoreFiles(await job.restic(signal), source, downloaded, { signal, only }));
    await noteOriginOf(job, source, stage);
    await job.awaitSwap();
    const present = await driver.attachReader(volume);
    await job.withRoom((signal) => copyTree(present.path, stage.path, signal));
    for (const { path, endings } of items) {
      const grafted = await graft(downloaded, stage.path, path, "move", job.signal, endings);
      if (grafted === "missing") throw new Error(`restic has not restored ${formatBackupPath(path)}`);
      if (grafted === "blocked")
        throw new Error(`a link or a file stands where ${formatBackupPath(path)} has a folder; restore that folder instead`);
    }
    await removeFolder(downloaded);
    const excluded = excludedIn(source).filter((folder) => items.some(({ path }) => isBelow(folder, path)));
    await keepExcluded(job, excluded, stage.path);
    await keepReplacedData(job, job.order);
  });
}

const pathsOf = ({ path, endings }: Item): readonly string[] => [path, ...endings.map((ending) => path + ending)];

/** Leaves out each path that comes with another. In sorted order a folder is before its files, and a database before its journals. */
async function findItems(job: Job, restic: Restic, source: Source, written: readonly string[]): Promise<readonly Item[]> {
  const paths = written.map((each) => parseBackupPath(each) ?? "").toSorted();
  if (paths.includes("")) throw new Error("the path must lie below the top of the volume");
  const entries = await findFiles(restic, source, paths);
  const items: Item[] = [];
  for (const path of paths) {
    if (items.some((item) => pathsOf(item).includes(path) || isBelow(path, item.path))) continue;
    const entry = entries.get(path);
    if (entry === undefined) {
      const { message } = notInBackup(source, path);
      throw new Error(`${message}; see: aether volume backup show ${nameIn(job.order)} --backup ${shownIdOf(source)}`);
    }
    const endings = entry.type === "file" ? listJournalEndings(path, await readHeader(restic, entry)) : [];
    items.push({ path, endings });
  }
  return items;
}

async function readHeader(restic: Restic, file: StoredFile): Promise<string> {
  let header = "";
  for await (const piece of readFile(restic, file)) {
    header += piece.toString("latin1", 0, databaseHeaderBytes);
    if (header.length >= databaseHeaderBytes) break;
  }
  return header;
}
