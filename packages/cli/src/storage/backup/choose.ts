/** The backup that `--backup`, `--at` and `--from-volume` mean. Without them it is the newest. */
import { explainNoNewest, findNewest } from "@aether/core/internal/storage/backup/newest";
import { beforeRenameHint } from "@aether/core/internal/storage/backup/sets/plan-text";
import type { Backup } from "@aether/core/internal/storage/job/shapes";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { parseMoment } from "../../base/terminal/moment.ts";
import { checkedVolume, listBackups, readCatalog, type Session } from "./api.ts";
import { foreignText, backupText, newerForeignText, warningsOf } from "./text.ts";

export interface BackupChoice {
  /** The volume of which it was made. */
  readonly from: string;
  readonly backup: string;
  readonly what: string;
  /** Of a known backup of the volume itself. */
  readonly at?: number | undefined;
  /** For the guest's files in a machine's backup: the disk that holds them. */
  readonly disk?: string;
}

/** The job names one backup, so that a later one cannot take the place of the one that was confirmed. */
export async function chooseBackup(session: Session, id: string): Promise<BackupChoice> {
  const { api, call } = session;
  const from = checkedVolume(call.text("from-volume") ?? id);
  const named = call.text("backup")?.toLowerCase();
  const at = call.text("at");
  const until = at === undefined ? Infinity : parseMoment(at, Date.now());
  if (until === null) throw usage(`${JSON.stringify(at)} is no time`, "for example: --at '2026-11-21 12:00', or --at '2h ago'");
  if (named !== undefined && !/^[0-9a-f]{8,64}$/.test(named))
    throw usage(`${JSON.stringify(named.slice(0, 70))} is no id of a backup`, `see: aether volume backup list ${id}`);
  const pick = (backups: readonly Backup[] = []) => pickBackup(backups, named, until, from, `aether volume backup list ${id}`);
  const choice = (backup: string, known: Backup | undefined): BackupChoice => ({
    from,
    backup,
    what: `${from === id ? "" : `${from}'s `}backup ${known === undefined ? backup : backupText(known)}`,
    at: from === id ? known?.at : undefined,
  });
  const newestChoice = (backup: Backup, foreign: readonly Backup[] = []): BackupChoice => {
    session.shell.err(newerForeignText(foreign, backup.at, until));
    if (backup.isOwnerUnknown === true)
      session.shell.err(
        `warning: backup ${backup.id} does not say whose it is; any volume that had the id ${from} may have made it\n`,
      );
    return choice(backup.id, backup);
  };
  const catalog = await readCatalog(api, id);
  session.shell.err(warningsOf(catalog));
  const known = pick(from === id ? catalog.backups : []);
  // The catalog lists only the newest backups. A named one that it lacks is passed on, for the node to find in the repository.
  if (named !== undefined) return choice(named, known);
  if (known !== undefined) return newestChoice(known, catalog.foreign);
  const { backups, foreign, others = [] } = await listBackups(session, id, from);
  // Only the catalog knows which are incomplete.
  const found = pick(backups?.map((backup) => catalog.backups.find((each) => each.id === backup.id) ?? backup));
  if (found !== undefined) return newestChoice(found, foreign);
  const hint =
    others.length > 0 ? `it has some of ${others.join(", ")}; name one with --from-volume` : `see: aether volume show ${id}`;
  throw new Failure(
    exit.notFound,
    `the repository has no backup of ${from}${at === undefined ? "" : " that old"}`,
    foreignText(foreign) ?? `${hint}; ${beforeRenameHint}`,
  );
}

/** `backups` are those of `owner`, oldest first, and `listCommand` shows them. */
export function pickBackup(
  backups: readonly Backup[],
  named: string | undefined,
  until: number,
  owner: string,
  listCommand: string,
): Backup | undefined {
  if (named !== undefined) return backups.findLast(({ id }) => named.startsWith(id));
  if (until !== Infinity) return backups.findLast(({ at, isIncomplete }) => at <= until && isIncomplete !== true);
  const newest = findNewest(backups);
  if (newest !== undefined || backups.length === 0) return newest;
  throw new Failure(exit.rejected, explainNoNewest(owner), `name one with --backup; see: ${listCommand}`, "conflict");
}
