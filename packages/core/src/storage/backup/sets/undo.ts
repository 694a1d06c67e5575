/** Which restore of an application can be undone, and on which volumes. The ids of all jobs of one restore end in the restore's id. */
import type { World } from "../../../kernel/world.ts";
import { volumeJobs } from "../../job/state.ts";
import { listUndos } from "../set-aside.ts";
import { catalogOf } from "../state.ts";
import { isCovered, type Member } from "./scope.ts";
import type { SetsShown } from "./shapes.ts";

export function findUndo(world: World, members: readonly Member[]): SetsShown["undo"] {
  const undos = members.flatMap(({ volume }) => listUndos(world, volume));
  // The first volume's swap may have changed a secret already.
  const restores = Array.from(
    Map.groupBy(undos, ({ id }) => id),
    ([id, parts]) => ({ id, at: Math.min(...parts.map(({ at }) => at)) }),
  );
  for (const { id, at } of restores.toSorted((a, b) => b.at - a.at)) {
    const volumes = listUndoMembers(world, members, id).map(({ volume }) => volume);
    if (volumes.every((volume) => canUndo(world, volume, id))) return { id, at, volumes };
  }
  return null;
}

/** The volumes that must go back together. */
export function listUndoMembers(world: World, members: readonly Member[], restore: string): readonly Member[] {
  const mayHaveLeftOut = members.some(({ volume }) => isOfRestoreToTime(world, `${volume}.${restore}`));
  return members.filter(({ volume, isOfJob, isOfNode, isOfImage }) => {
    if (canUndo(world, volume, restore)) return true;
    // A job's volume may have got its first data from the restore, or after it.
    if (isOfJob === true) return false;
    // Only the restore of a snapshot changes a volume without backups, and a backup may lack the volume of a node or an image.
    const isInEachRestore = isCovered(world, volume) && (isOfNode ?? isOfImage) !== true && !mayHaveLeftOut;
    return isInEachRestore || world.get(volumeJobs, `${volume}.${restore}`) !== undefined;
  });
}

/** A restore to a time leaves the volumes without a later backup as they are, and so does its undo. */
function isOfRestoreToTime(world: World, job: string): boolean {
  const row = world.get(volumeJobs, job)?.row;
  if (row?.set === undefined) return false;
  const hasDatabase = catalogOf(world, row.volume).backups.some(({ database }) => database !== undefined);
  return "replay" in row.task || (row.task.kind === "rollback" && hasDatabase);
}

const canUndo = (world: World, volume: string, restore: string): boolean =>
  listUndos(world, volume).some(({ id }) => id === restore);
