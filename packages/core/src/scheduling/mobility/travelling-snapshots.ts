/** Whether a volume's snapshots go along when it migrates, live or stopped, and how its catalog follows. Feature level 7. */
import { agentSupports } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { levelFor } from "../../kernel/features.ts";
import type { World } from "../../kernel/world.ts";
import { isShared, type Storage } from "../../workloads/spec/storage.ts";
import { VolumeSnapshotsListed } from "../../storage/backup/events.ts";
import { catalogOf, type CatalogRow } from "../../storage/backup/state.ts";
import { formatSnapshotRemoval } from "../../storage/vm-snapshot/state.ts";
import { volumes } from "../../storage/volume/state.ts";

function listPresent(world: World, id: string): CatalogRow["snapshots"] {
  const { snapshots, snapshotsOn } = catalogOf(world, id);
  return snapshotsOn === null || snapshotsOn === world.get(volumes, id)?.row.node ? snapshots : [];
}

/** What a restore has kept stays with the source's copy, unless a whole qcow2 image is copied. */
export const listTravelling = (world: World, id: string, isWholeImage = false): CatalogRow["snapshots"] =>
  listPresent(world, id).filter(({ keptUntil }) => keptUntil === undefined || isWholeImage);

/** Why this node can neither send nor receive the volume's snapshots, or null. */
export function whySnapshotsStay(world: World, id: string, node: string, isWholeImage = false): string | null {
  const [snapshot] = listTravelling(world, id, isWholeImage);
  if (snapshot === undefined) return null;
  const isClusterOld = !supports(world, "travellingSnapshots");
  if (!isClusterOld && agentSupports(world, node, "travellingSnapshots")) return null;
  const lack = isClusterOld ? `feature level ${levelFor("travellingSnapshots")}` : `an agent of 0.7.0 on ${node}`;
  return `${id} has snapshots, which move only with ${lack} (or remove each, as with: ${formatSnapshotRemoval(world, id, snapshot)})`;
}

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
