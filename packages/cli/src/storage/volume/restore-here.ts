/** `aether volume restore ID --to FILE`: files of a backup, on this computer. The volume is not touched. */
import { existsSync, lstatSync, mkdtempSync, renameSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { parseBackupPath } from "@aether/core/internal/storage/job/backup-path";
import { parentOf } from "@aether/core/internal/storage/job/state";
import { byteName, nameBytes } from "@aether/node/internal/host/tar";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Tally } from "../../workloads/exec/pack.ts";
import { unpack } from "../../workloads/exec/unpack.ts";
import type { Session } from "./backup-api.ts";
import { readBackup } from "./backup-stream.ts";
import { chooseBackup, type BackupChoice } from "./choose-backup.ts";

/** `choose` is called once the target is known to be free. */
export async function restoreHere(
  session: Session,
  id: string,
  path: string,
  to: string,
  choose: () => Promise<BackupChoice> = () => chooseBackup(session, id),
): Promise<void> {
  const { call, shell } = session;
  const target = chooseTarget(id, path, to);
  const shown = printable(target.toString());
  refuseExisting(target);
  const choice = await choose();
  const draft = mkdtempSync(join(dirname(target.toString()), ".aether-restore-"));
  const removeDraft = (): void => rmSync(draft, { recursive: true, force: true });
  process.once("exit", removeDraft);
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(signal, () => process.exit(exit.interrupted));
  const tally: Tally = { files: 0, bytes: 0, skipped: [] };
  const progress = follow(shell);
  const timer = setInterval(() => tally.bytes > 0 && progress.say(bytesText(tally.bytes)), shell.errIsTerminal ? 200 : 5_000);
  const leftOut: string[] = [];
  try {
    const archive = readBackup(session, id, choice, { action: "download", path }, (lines) => leftOut.push(...lines));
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
  printResult(call, shell, result, `restored ${counted(files, "file")}, ${bytesText(bytes)} to ${shown} from ${choice.what}`);
  if (leftOut.length === 0) return;
  for (const line of leftOut) shell.err(`left out: ${line}\n`);
  throw new Failure(
    exit.failed,
    `${shown} lacks the files that only the guest can read`,
    `to get them: aether workload restore ${parentOf(choice.from)} --backup ${choice.backup} --as NAME`,
  );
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
