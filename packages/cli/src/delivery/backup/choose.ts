/** The backup that `--backup` and `--at` mean. Without them it is the newest whole one. */
import { explainUndoingSet, findNamedSet, findUndoingSet, findWhole } from "@aether/core/internal/storage/backup/newest";
import type { ReplayPlan } from "@aether/core/internal/storage/backup/point-in-time/shapes";
import { hintAtFormerName } from "@aether/core/internal/storage/backup/sets/plan-text";
import type { SetShown, SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { readCatalog } from "../../storage/backup/api.ts";
import { noBackup, parseSecond, parseSelector, takeReplay } from "../../storage/backup/choose.ts";
import { newerForeignText } from "../../storage/backup/text.ts";
import { readSets, refreshSets, refreshUnfilled, type Target } from "./target.ts";

/** The restore to the time of `--at`, or to the last second before its gap. Otherwise a backup is to be chosen. */
export async function chooseReplay(target: Target): Promise<ReplayPlan | undefined> {
  const at = parseSecond(target);
  if (at === undefined) return undefined;
  let sets = await readSets(target, at);
  // The repository may have more than the cluster knows: a new cluster knows no backup, and a dead node has not told where its log ends.
  const mayHaveMore = sets.timePlan?.kind !== "replay" && (sets.logs !== undefined || sets.backups.length === 0);
  if (mayHaveMore) await refreshSets(target, sets);
  else await refreshUnfilled(target, sets);
  sets = await readSets(target, at);
  return takeReplay(target, sets.timePlan, findWhole(sets.backups, undefined, parseSelector(target).until) !== undefined);
}

export async function chooseSet(target: Target, sets: SetsShown): Promise<SetShown> {
  const { name } = target;
  const selector = parseSelector(target);
  const { named, until } = selector;
  const pickWhole = ({ backups }: SetsShown) => findWhole(backups, named, until);

  // A new cluster knows no backup until its nodes have read the repository.
  const known = pickWhole(sets) === undefined ? await refreshSets(target, sets) : await refreshUnfilled(target, sets);
  const found = pickWhole(known) ?? (named === undefined ? undefined : findNamedSet(known.backups, named));
  if (found === undefined) {
    if (named !== undefined) await refuseBackupOfOneVolume(target, known, named);
    const undoing = findUndoingSet(known.backups, named, until);
    if (undoing !== undefined) throw refuseUndoingSet(name, undoing);
    const hint = `see what the retention rules have kept: aether app backup list ${name}; ${printable(hintAtFormerName(name, known, until))}`;
    throw noBackup(named === undefined ? `whole backup of ${name}` : `backup of ${name}`, selector, hint);
  }
  if (named === undefined) target.shell.err(newerForeignText(known.backups, found.at, until));
  return found;
}

function refuseUndoingSet(name: string, set: SetShown): Failure {
  const hint = `name a time with --at, or one service as ${name}/SERVICE, or take it all the same with --backup ${set.id}`;
  return new Failure(exit.rejected, explainUndoingSet(name, set), hint, "conflict");
}

async function refuseBackupOfOneVolume({ api, name }: Target, { volumes }: SetsShown, named: string): Promise<void> {
  for (const { volume, fullName = volume } of volumes) {
    const { backups } = await readCatalog(api, volume);
    if (backups.some(({ id }) => named.startsWith(id)))
      throw new Failure(
        exit.notFound,
        `${named} is a backup of the single volume ${fullName}, not of ${name} as a whole`,
        `to restore that volume: aether volume restore ${fullName} --backup ${named}`,
      );
  }
}
