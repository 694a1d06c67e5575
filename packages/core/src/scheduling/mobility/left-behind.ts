/**
 * A migration copies only a volume's present data. What a restore has kept stays in the source's copy, where no rollback reaches it. So
 * plans name it, and the source keeps its copy until that data's day is over, whoever has asked for the migration.
 */
import type { World } from "../../kernel/world.ts";
import { catalogOf } from "../../storage/backup/state.ts";
import type { KeptData } from "../../workloads/workload/shapes.ts";
import { volumeNameField } from "../../workloads/names/resolve.ts";

export const listLeftBehind = (world: World, volumes: readonly { readonly id: string }[]): readonly KeptData[] =>
  volumes.flatMap(({ id }) =>
    catalogOf(world, id).snapshots.flatMap(({ name, keptUntil }) =>
      keptUntil === undefined ? [] : { volume: id, snapshot: name, keptUntil },
    ),
  );

export function showLeftBehind(world: World, volumes: readonly { readonly id: string }[]): { leftBehind?: readonly KeptData[] } {
  const leftBehind = listLeftBehind(world, volumes).map((kept) => {
    const { fullName } = volumeNameField(world, kept.volume);
    return fullName === undefined ? kept : { ...kept, volumeName: fullName };
  });
  return leftBehind.length === 0 ? {} : { leftBehind };
}
