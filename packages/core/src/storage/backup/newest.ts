/** Which backup "the newest" is, in lists that timeline.ts has marked. This file loads no schema, so the dashboard can import it. */
import { secondText } from "../../kernel/text/day-text.ts";
import type { Backup } from "../job/shapes.ts";
import type { SetShown } from "./sets/shapes.ts";

/** The one id that people see: that of the application's backup for each of its parts, and else the repository's own. */
export const shownBackupId = ({ id, set }: Pick<Backup, "id" | "set">): string => set?.id ?? id;

/** The time after which the backup has no write. Of a backup that has recorded none, only the start is known. */
export const momentOf = ({ at, capturedAt = at, database }: Pick<Backup, "at" | "capturedAt" | "database">): number =>
  Math.max(at, capturedAt, database?.endedAt ?? at);

/** `backups` are oldest first. */
export const findNewest = <Listed extends Pick<Backup, "isLeftBehind" | "isIncomplete">>(
  backups: readonly Listed[],
): Listed | undefined => backups.findLast(({ isLeftBehind, isIncomplete }) => isLeftBehind !== true && isIncomplete !== true);

/** The backup from which the volume comes back after a loss: the newest that is not of a deleted volume of its name. */
export const findRecoverable = <Listed extends Pick<Backup, "isLeftBehind" | "isIncomplete" | "isOfDeletedVolume">>(
  backups: readonly Listed[],
): Listed | undefined => findNewest(backups.filter(({ isOfDeletedVolume }) => isOfDeletedVolume !== true));

/**
 * The newest of these sets, which are oldest first. There is none if a restore has replaced only some volumes of that set: the set would
 * undo the restore, and an earlier one would lose the later data of the other volumes.
 */
export function findNewestSet<Shown extends Pick<SetShown, "volumes" | "replaced">>(sets: readonly Shown[]): Shown | undefined {
  const newest = sets.findLast(({ volumes, replaced }) => replaced === undefined || replaced.length < volumes.length);
  return newest?.replaced === undefined ? newest : undefined;
}

/** Its own id names a set, and so does the repository's id of any of its parts. */
export const findNamedSet = (sets: readonly SetShown[], named: string): SetShown | undefined =>
  sets.find(({ id }) => id === named) ?? sets.find(({ volumes }) => volumes.some(({ backup }) => named.startsWith(backup)));

/** The set that an id or a time means. Another application's data is taken only if a person names its backup. */
export function findWhole(backups: readonly SetShown[], named: string | undefined, until: number): SetShown | undefined {
  const whole = backups.filter(({ missing }) => missing.length === 0);
  if (named !== undefined) return findNamedSet(whole, named);
  const own = whole.filter(({ madeFor }) => madeFor === undefined);
  return until === Infinity ? findNewestSet(own) : own.findLast(({ at }) => at <= until);
}

/** The last whole set, if `findWhole` passes over it because it would undo a restore. */
export function findUndoingSet(backups: readonly SetShown[], named: string | undefined, until: number): SetShown | undefined {
  if (named !== undefined || until !== Infinity || findWhole(backups, named, until) !== undefined) return undefined;
  return backups.findLast(({ missing, madeFor }) => missing.length === 0 && madeFor === undefined);
}

const undoes = "would undo a restore that was made since";

/** The list may show later backups, which lack some volumes. So the text names the one that it means. */
export const explainUndoingSet = (name: string, { id, at }: SetShown): string =>
  `the last backup of all volumes of ${name}, ${id} of ${secondText(at)}, ${undoes}`;

/** Why a volume or a machine has backups, and no newest one. */
export function explainNoNewest(name: string, backups: readonly Pick<Backup, "isIncomplete">[]): string {
  if (!backups.some(({ isIncomplete }) => isIncomplete)) return `each whole backup of ${name} ${undoes}`;
  return `each backup of ${name} lacks its dump${backups.every(({ isIncomplete }) => isIncomplete) ? "" : `, or ${undoes}`}`;
}
