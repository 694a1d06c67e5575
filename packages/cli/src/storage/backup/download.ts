/** `restore --to FILE`: files of a backup, on this computer. The volume is not touched. */
import { createReadStream, existsSync, lstatSync, mkdtempSync, renameSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { databaseHeaderBytes, listJournalEndings } from "@aether/core/internal/storage/job/journal-files";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { parseBackupPath } from "@aether/core/internal/storage/job/backup-path";
import { parentOf } from "@aether/core/internal/storage/job/state";
import { byteName, nameBytes } from "@aether/node/internal/host/tar";
import { counted } from "../../base/terminal/counted.ts";
import { usage, exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Tally } from "../../workloads/exec/pack.ts";
import { unpack } from "../../workloads/exec/unpack.ts";
import { nameFor } from "../../base/terminal/command.ts";
import type { Session } from "./api.ts";
import { readBackup } from "./stream.ts";
import type { BackupChoice } from "./choose.ts";
import type { Subject } from "./subject.ts";

type Download = Awaited<ReturnType<typeof download>>;

/** A database of a volume comes with the journals that the backup has. `choose` is called once the targets are known to be free. */
export async function downloadPaths(
  session: Subject,
  given: readonly string[],
  choose: () => Promise<BackupChoice>,
): Promise<void> {
  const { call, shell, name } = session;
  const to = call.text("to") ?? "";
  const paths = given.length === 0 ? [""] : given;
  const targets = new Map(paths.map((path) => [path, chooseTarget(call.args["volume"] ?? name, path, to)]));
  if (new Set(Array.from(targets.values(), (target) => target.toString("latin1"))).size < targets.size)
    throw usage(
      "two paths would be written to the same place",
      "give --to a folder, and restore paths of the same name one by one",
    );
  for (const target of targets.values()) refuseExisting(target);
  const choice = await choose();
  const downloads: Download[] = [];
  // In sorted order a database is before its journals.
  for (const [path, target] of [...targets].toSorted(([one], [other]) => (one < other ? -1 : 1))) {
    if (downloads.some(({ result }) => result.path === path)) continue;
    downloads.push(await download(session, choice, path, target));
    if (choice.disk === undefined) downloads.push(...(await downloadJournals(session, choice, path, target)));
  }
  const [first, ...more] = downloads.map(({ result }) => result);
  const lines = downloads.map(({ line }) => line);
  printResult(call, shell, { ...first, ...(more.length > 0 && { more }) }, lines.join("\n"));
  if (first?.leftOut === undefined) return;
  for (const file of first.leftOut) shell.err(`left out: ${file}\n`);
  throw new Failure(
    exit.failed,
    `${printable(first.to)} lacks the files that only the guest can read`,
    `to get them: aether workload restore ${nameFor(call, name)} --backup ${choice.shownId} --as NAME`,
  );
}

async function downloadJournals(session: Session, choice: BackupChoice, path: string, target: Buffer) {
  if (!lstatSync(target).isFile()) return [];
  const header = await text(createReadStream(target, { end: databaseHeaderBytes })).catch(() => "");
  const downloads: Download[] = [];
  for (const ending of listJournalEndings(path, header)) {
    const journal = Buffer.concat([target, Buffer.from(ending)]);
    try {
      refuseExisting(journal);
      downloads.push(await download(session, choice, path + ending, journal));
    } catch (error) {
      if (error instanceof Failure && error.code === exit.notFound) continue;
      // The database must not stay without its own journal, or beside another's.
      for (const written of [target, ...downloads.map((each) => each.target)]) rmSync(written);
      throw error;
    }
  }
  return downloads;
}

const endingSignals = ["SIGINT", "SIGTERM", "SIGHUP"];
const exitInterrupted = (): never => process.exit(exit.interrupted);

async function download(session: Session, choice: BackupChoice, path: string, target: Buffer) {
  const { shell } = session;
  const shown = printable(target.toString());
  const draft = mkdtempSync(join(dirname(target.toString()), ".aether-restore-"));
  const removeDraft = (): void => rmSync(draft, { recursive: true, force: true });
  process.once("exit", removeDraft);
  for (const signal of endingSignals) process.once(signal, exitInterrupted);
  const tally: Tally = { files: 0, bytes: 0, skipped: [] };
  const progress = follow(shell);
  const timer = setInterval(() => tally.bytes > 0 && progress.inform(bytesText(tally.bytes)), shell.errIsTerminal ? 200 : 5_000);
  const leftOut: string[] = [];
  try {
    const archive = readBackup(session, choice, { action: "download", path }, (lines) => leftOut.push(...lines));
    await unpack(archive, join(draft, "item"), tally);
    refuseExisting(target);
    renameSync(join(draft, "item"), target);
  } catch (error) {
    if (error instanceof Failure || !(error instanceof Error)) throw error;
    throw new Failure(
      exit.failed,
      printable(`cannot write ${shown}: ${error.message}`),
      "check permissions and free space on this computer",
    );
  } finally {
    clearInterval(timer);
    progress.end();
    removeDraft();
    process.off("exit", removeDraft);
    for (const signal of endingSignals) process.off(signal, exitInterrupted);
  }
  const { files, bytes } = tally;
  const result = {
    ...(choice.disk === undefined ? { volume: choice.from } : { instance: parentOf(choice.from) }),
    backup: choice.backup,
    path,
    to: target.toString(),
    files,
    bytes,
    ...(leftOut.length > 0 && { leftOut }),
  };
  const line = `restored ${counted(files, "file")}, ${bytesText(bytes)} to ${shown} from ${choice.what}`;
  return { target, result, line };
}

/** In a folder that exists, the copy gets its own name. That may be no UTF-8. */
function chooseTarget(volume: string, path: string, to: string): Buffer {
  const isFolder = existsSync(to) && statSync(to).isDirectory();
  const folder = isFolder || to.endsWith("/") ? to : dirname(to);
  if (!existsSync(folder))
    throw new Failure(exit.notFound, `there is no folder ${printable(folder)} on this computer`, "make it first");
  const name = parseBackupPath(path)?.split("/").at(-1) || volume;
  return nameBytes(isFolder ? `${byteName(to.replace(/\/+$/, ""))}/${name}` : byteName(to));
}

function refuseExisting(target: Buffer): void {
  if (lstatSync(target, { throwIfNoEntry: false }) === undefined) return;
  throw new Failure(exit.rejected, `${printable(target.toString())} exists, and is not overwritten`, "give --to another name");
}
