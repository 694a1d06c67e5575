/**
 * The folders that a backup leaves out. Its tags name them, so a restore knows them whatever the workload's file says by then. Paths are
 * bytes in a latin1 string, below the top of the volume.
 */
import { formatBackupPath, isBelow, parseBackupPath } from "@aether/core/internal/storage/job/backup-path";
import { excludedMax } from "@aether/core/internal/storage/job/limits";
import { literalPattern } from "../capture/tree.ts";
import { shownIdOf, type Stored } from "./restic-output.ts";

type Tagged = Pick<Stored, "id" | "tags">;

/** restic matches the patterns against absolute paths, so `top` must be free of links. A tag can hold no comma, hence the encoding. */
export const exclusionWords = (top: string, folders: readonly string[]): readonly string[] =>
  folders.flatMap((folder, at) => [
    skippingWord(top, folder),
    `--tag=exclude-${at}=${Buffer.from(folder).toString("base64url")}`,
  ]);

export const skippingWord = (top: string, path: string): string => `--exclude=${literalPattern(`${top}/${path}`)}`;

/** A repository may hold anything, so a path that leads out of the volume is dropped. */
export function excludedIn({ tags }: Tagged): readonly string[] {
  const encoded = [...tags].flatMap(([key, value]) => (/^exclude-\d+$/.test(key) ? value : [])).slice(0, excludedMax);
  const paths = encoded.map((value) => formatBackupPath(Buffer.from(value, "base64url").toString("latin1").slice(0, 1_000)));
  return paths.flatMap((path) => parseBackupPath(path) || []);
}

/** The person has named a path that cannot be had. */
export class NotInBackup extends Error {}
/** A guest's disk cannot be read, or the node lacks a program for that. Neither is a fault of the backup. */
export class Unreadable extends Error {}
/** The archive is whole, but lacks the files that the lines of the message name. */
export class LeftOut extends Unreadable {}

export function notInBackup(backup: Tagged, path: string): NotInBackup {
  const folder = excludedIn(backup).find((each) => each === path || isBelow(path, each));
  const id = shownIdOf(backup);
  if (folder !== undefined) return new NotInBackup(`backup ${id} has left ${formatBackupPath(folder)} out`);
  return new NotInBackup(`backup ${id} has no ${formatBackupPath(path)}`);
}
