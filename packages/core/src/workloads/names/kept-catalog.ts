/** A volume's catalog of backups outlives the volume. It then says whose it is, so that it does not pass to the id's next holder. */
import { supports } from "../../cluster/cluster/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { VolumeBackupsForgotten, VolumeBackupsKeptFor } from "../../storage/backup/events.ts";
import { catalogOf, catalogs, ownerNamesOf } from "../../storage/backup/state.ts";
import { BackupsKeptUnderName } from "../../storage/kept-backups/events.ts";
import { keptBackups, keptBackupsId, keptBackupsMax } from "../../storage/kept-backups/state.ts";
import { volumes, type Volume } from "../../storage/volume/state.ts";
import { fullNameOfPart } from "./resolve.ts";

/** For the entry that orders a volume's deletion. From then on its id is free. */
export const keepCatalogForOwner = (world: World, volume: Volume): readonly DomainEvent[] => [
  ...keepFor(world, volume.id, volume.row.keptFor ?? ownerNamesOf(world, volume.id)?.[0]),
  ...keepBackupsOfRenamed(world, volume),
];

/** The volume's record of its renames goes with it. */
export function keepBackupsOfRenamed(world: World, { id, row }: Volume): readonly DomainEvent[] {
  const fullName = fullNameOfPart(world, id);
  const { backups } = catalogOf(world, id);
  // A restore of the cluster may have undone a rename from before the volume was made.
  const hasOtherLabel = backups.some(({ set }) => set?.application !== undefined && !fullName?.startsWith(`${set.application}/`));
  const isRenamed = (row.ownerNames ?? row.formerFullNames) !== undefined || hasOtherLabel;
  if (!isRenamed || fullName === undefined || !supports(world, "volumeTimelines")) return [];
  const recordId = keptBackupsId(fullName, row.tenant);
  const { backups: recorded = [], repositories: known = [] } = world.get(keptBackups, recordId)?.row ?? {};
  const added = backups.flatMap((backup) => (recorded.includes(backup.id) ? [] : backup.id));
  if (added.length === 0) return [];
  const repositories = [...new Set([...known, ...backups.flatMap(({ repository }) => repository ?? [])])].slice(-keptBackupsMax);
  const ids = [...recorded, ...added].slice(-keptBackupsMax);
  return [BackupsKeptUnderName.of(recordId, { backups: ids, ...(repositories.length > 0 && { repositories }) })];
}

/** For a catalog that is its present workload's. */
export function reviewCatalogOwner(world: World, id: string): readonly DomainEvent[] {
  const { keptFor, backups } = catalogOf(world, id);
  const volume = world.get(volumes, id);
  // The owner has made the volume again. From now on the catalog goes with the volume, also to whoever is given that.
  if (volume?.row.wanted === "kept") return keptFor === undefined ? [] : keepFor(world, id, null);
  if (keptFor !== undefined) return [];
  if (volume !== undefined) return keepCatalogForOwner(world, volume);
  // The volume is gone, and its catalog names no owner. If its service is gone too, only the label of a set says whose it was.
  const application = ownerNamesOf(world, id)?.[0] ?? backups.findLast(({ set }) => set !== undefined)?.set?.application;
  if (application !== undefined) return keepFor(world, id, application);
  // The id's next holder would take these backups for its own, and prune them. They stay in the repository, where a restore finds them.
  return [VolumeBackupsForgotten.of(id, {})];
}

function keepFor(world: World, volume: string, application: string | null | undefined): readonly DomainEvent[] {
  if (application === undefined || world.get(catalogs, volume) === undefined) return [];
  return [VolumeBackupsKeptFor.of(volume, { application })];
}
