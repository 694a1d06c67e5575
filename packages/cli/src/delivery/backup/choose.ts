/** The backup that `--backup` and `--at` mean. Without them it is the newest whole one. */
import { explainNoNewest, findNewestSet } from "@aether/core/internal/storage/backup/newest";
import { hintAtFormerName } from "@aether/core/internal/storage/backup/sets/plan-text";
import type { SetShown, SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { noBackup, parseSelector } from "../../storage/backup/choose.ts";
import { newerForeignText } from "../../storage/backup/text.ts";
import { refreshSets, refreshUnfilled, type Target } from "./target.ts";

export async function chooseSet(target: Target, sets: SetsShown): Promise<SetShown> {
  const { name } = target;
  const selector = parseSelector(target);
  const { named, until } = selector;
  const pickWhole = ({ backups }: SetsShown) => findWhole(backups, named, until);

  // A new cluster knows no backup until its nodes have read the repository.
  const known = pickWhole(sets) === undefined ? await refreshSets(target, sets) : await refreshUnfilled(target, sets);
  const found = pickWhole(known) ?? known.backups.find(({ id }) => id === named);
  if (found === undefined) {
    const last = known.backups.findLast(({ missing, madeFor }) => missing.length === 0 && madeFor === undefined);
    if (named === undefined && until === Infinity && last !== undefined)
      throw new Failure(
        exit.rejected,
        explainNoNewest(name),
        `to take the last all the same, add --backup ${last.id}`,
        "conflict",
      );
    const hint = `see what the retention rules have kept: aether app backup list ${name}; ${printable(hintAtFormerName(name, known, until))}`;
    throw noBackup(named === undefined ? `whole backup of ${name}` : `backup of ${name}`, selector, hint);
  }
  if (named === undefined) target.shell.err(newerForeignText(known.backups, found.at, until));
  return found;
}

/** Another application's data is taken only if a person names its backup. */
export function findWhole(backups: readonly SetShown[], named: string | undefined, until: number): SetShown | undefined {
  const whole = backups.filter(({ missing }) => missing.length === 0);
  if (named !== undefined) return whole.find(({ id }) => id === named);
  const own = whole.filter(({ madeFor }) => madeFor === undefined);
  return until === Infinity ? findNewestSet(own) : own.findLast(({ at }) => at <= until);
}
