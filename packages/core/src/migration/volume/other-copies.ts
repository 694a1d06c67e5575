/** What keeps a volume from migrating besides its own state: its readers, its snapshots, and the copies that nodes still have of it. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { listTravelling } from "../../scheduling/mobility/travelling-snapshots.ts";
import { readersOf } from "../../storage/claim/volume-claims.ts";
import { formatSnapshotRemoval } from "../../storage/vm-snapshot/state.ts";
import type { Volume } from "../../storage/volume/state.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { stopTargetOf } from "../../workloads/placement/stop-target.ts";
import type { Storage } from "../../workloads/spec/storage.ts";
import { nameOfWorkload, nameOfVolume } from "../../workloads/names/resolve.ts";
import { volumeMigrations } from "./state.ts";

/**
 * Leftovers are earlier data of the volume that a node has set aside. Such a node also sets aside whatever else it finds at the volume's
 * place, as it would do with data that has become shared.
 */
export function validateNoLeftovers(world: World, { id, row }: Volume, changesStorage: boolean): Rejection | null {
  const leftover = changesStorage ? row.leftovers.find(({ node }) => findCandidate(world, node) !== undefined) : undefined;
  if (leftover === undefined) return null;
  const name = nameOfVolume(world, id);
  return reject(
    "conflict",
    `${leftover.node} has set earlier data of ${name} aside`,
    `delete that first; see: aether volume show ${name}`,
  );
}

export function validateNoReaders(world: World, volume: Volume): Rejection | null {
  const [reader] = readersOf(world, volume);
  if (reader === undefined) return null;
  return reject(
    "conflict",
    `${reader.id} reads ${nameOfVolume(world, volume.id)}`,
    `stop it first: aether workload stop ${nameOfWorkload(world, stopTargetOf(world, reader))}`,
  );
}

/** DRBD's copies are made by its kernel module, which knows no snapshots. */
export function validateSnapshots(world: World, { id, row }: Volume, storage: Storage): Rejection | null {
  const [snapshot] = [row.driver, storage.driver].includes("drbd") ? listTravelling(world, id) : [];
  if (snapshot === undefined) return null;
  const hint = `remove each first, as with: ${formatSnapshotRemoval(world, id, snapshot)}`;
  return reject("conflict", `${nameOfVolume(world, id)} has snapshots, which cannot move from or to DRBD`, hint);
}

/**
 * A volume has one spare copy at most. Only a person gives a kept copy up early, because the new request may come when the new data is gone.
 * A copy that is being deleted, or is kept for no time, is no reason to refuse: the operation waits for its deletion (kind.ts).
 */
export function validateNoKeptCopy(world: World, { id }: Volume): Rejection | null {
  for (const { id: migration, row: earlier } of world.by(volumeMigrations, "volume", id)) {
    const name = nameOfVolume(world, id);
    if (earlier.phase === "committed")
      return volumeConflict(world, id, `migration ${migration} of ${name} has not passed its full verification`);
    const keepsCopy = earlier.phase === "disputed" || (earlier.phase === "verified" && earlier.keepMs > 0);
    if (keepsCopy)
      return reject(
        "conflict",
        `${earlier.source.node} keeps its copy of ${name} from migration ${migration}`,
        `if the present data is intact, first: aether volume remove ${name} --kept-copy`,
      );
  }
  return null;
}

export const volumeConflict = (world: World, id: string, message: string): Rejection =>
  reject("conflict", message, `see: aether volume show ${nameOfVolume(world, id)}`);
