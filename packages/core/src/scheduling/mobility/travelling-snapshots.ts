/** Which of a volume's snapshots go along when it migrates, live or stopped, and how its catalog follows. */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isShared, type Storage } from "../../workloads/spec/storage.ts";
import { VolumeSnapshotsListed } from "../../storage/backup/events.ts";
import { catalogOf, type CatalogRow } from "../../storage/backup/state.ts";
import { volumes } from "../../storage/volume/state.ts";

function listPresent(world: World, id: string): CatalogRow["snapshots"] {
  const { snapshots, snapshotsOn } = catalogOf(world, id);
  return snapshotsOn === null || snapshotsOn === world.get(volumes, id)?.row.node ? snapshots : [];
}

/** What a restore has kept stays with the source's copy, unless a whole qcow2 image is copied. */
export const listTravelling = (world: World, id: string, isWholeImage = false): CatalogRow["snapshots"] =>
  listPresent(world, id).filter(({ keptUntil }) => keptUntil === undefined || isWholeImage);

/** For the entry that commits a migration: the catalog lists what has arrived on `node`. */
export function relistSnapshots(
  world: World,
  id: string,
  node: string,
  to: Storage,
  isWholeImage = false,
): readonly DomainEvent[] {
  if (listPresent(world, id).length === 0) return [];
  const snapshots = listTravelling(world, id, isWholeImage);
  return [VolumeSnapshotsListed.of(id, { node: snapshots.length === 0 || isShared(to.driver) ? null : node, snapshots })];
}
