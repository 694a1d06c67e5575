/** A volume's catalog of backups outlives the volume. It then says whose it is, so that it does not pass to the id's next holder. */
import { supports } from "../../cluster/cluster/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { VolumeBackupsForgotten, VolumeBackupsKeptFor } from "../../storage/backup/events.ts";
import { catalogOf, catalogs, ownerNamesOf } from "../../storage/backup/state.ts";
import { volumes, type Volume } from "../../storage/volume/state.ts";

/** For the entry that orders a volume's deletion. From then on its id is free. */
export const keepCatalogForOwner = (world: World, { id, row }: Volume): readonly DomainEvent[] =>
  keepFor(world, id, row.keptFor ?? ownerNamesOf(world, id)?.[0]);

/** For a catalog that is its present workload's. */
export function reviewCatalogOwner(world: World, id: string): readonly DomainEvent[] {
  const { keptFor, backups } = catalogOf(world, id);
  const volume = world.get(volumes, id);
  // The owner has made the volume again. From now on the catalog goes with the volume, also to whoever is given that.
  if (volume?.row.wanted === "kept") return keptFor === undefined ? [] : keepFor(world, id, null);
  if (keptFor !== undefined) return [];
  if (volume !== undefined) return keepCatalogForOwner(world, volume);
  // An earlier release has deleted the volume. If its service is gone too, only the label of a set says whose it was.
  const application = ownerNamesOf(world, id)?.[0] ?? backups.findLast(({ set }) => set !== undefined)?.set?.application;
  if (application !== undefined) return keepFor(world, id, application);
  // The id's next holder would take these backups for its own, and prune them. They stay in the repository, where a restore finds them.
  return supports(world, "dataOwners") ? [VolumeBackupsForgotten.of(id, {})] : [];
}

function keepFor(world: World, volume: string, application: string | null | undefined): readonly DomainEvent[] {
  if (application === undefined || world.get(catalogs, volume) === undefined || !supports(world, "dataOwners")) return [];
  return [VolumeBackupsKeptFor.of(volume, { application })];
}
