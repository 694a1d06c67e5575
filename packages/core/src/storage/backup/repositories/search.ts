/**
 * Finds out whether the shared repository has earlier backups of a new volume. The volume's node cannot: snapshots are encrypted, and the key
 * opens every application's backups. So the leader has a node list them that gets this key anyway. Its steps, for each volume:
 *
 * 1. Search before the first scheduled backup, if the cluster knows of a shared repository. A refused backup would break its set.
 * 2. Search after each backup that its node has refused over snapshots which it cannot read.
 * 3. Repeat that backup if the volume has none there.
 */
import { agentSupports } from "../../../cluster/agent/state.ts";
import { allMembers } from "../../../cluster/member/state.ts";
import type { DomainEvent } from "../../../kernel/event.ts";
import type { World } from "../../../kernel/world.ts";
import { isResponding } from "../../failover/volume-failover.ts";
import { repositoryOf, sharedRepository } from "../../job/repository-names.ts";
import { disksOf, isOpen, jobsOf, volumeJobs, type VolumeJob, type VolumeJobRow } from "../../job/state.ts";
import { findClusterStorage, findRecord, usesClusterStorage } from "../../repository/state.ts";
import { specOfVolume } from "../../volume/replicas.ts";
import { volumes } from "../../volume/state.ts";
import { isAtRest } from "../after-restore.ts";
import { request } from "../request.ts";
import { catalogOf, catalogs, isMadeHere } from "../state.ts";
import { isSharedUnsearched } from "./access.ts";

/** A step of a volume's review. `newId` is random, and ends the ids of the jobs that it requests. */
export function searchSharedRepository(world: World, volume: string, newId: string, now: number): readonly DomainEvent[] {
  const refused = findRefusal(world, volume);
  const due = refused === undefined ? listDueAhead(world, volume) : listDueAfter(world, refused);
  const searchable = due.filter((disk) => findSearchingNode(world, disk, 0) !== undefined);
  if (searchable.length > 0)
    return searchable.map((disk) =>
      request(world, `${disk}.${newId}`, { kind: "list", from: disk }, null, { searchesShared: true }),
    );

  // A base backup has no due time, and is repeated anyway.
  if (refused === undefined || refused.dueAt === null || !isAtRest(world, volume)) return [];
  if (!disksOf(refused).every((disk) => isCleared(world, refused, disk))) return [];
  return [request(world, `${volume}.${newId}`, refused.task, now, refused.vm && { vm: refused.vm })];
}

/** Whether the backup was refused only for want of a search, and needs no person so far. */
export function awaitsSearch(world: World, job: VolumeJobRow): boolean {
  const isFirstSearchOpen = (disk: string): boolean => {
    const searches = listSearches(world, disk);
    return searches.length > 0 && searches.every(({ row }) => isOpen(row));
  };
  // Only the last backup is repeated, so even a cancelled one after it leaves the refusal to a person.
  const isLastEnded = jobsOf(world, job.volume).findLast(({ row }) => row.task.kind === "backup" && !isOpen(row))?.row === job;
  if (job.outcome.faultKind !== "unread-backups" || !isLastEnded) return false;
  return disksOf(job).every((disk) => isCleared(world, job, disk) || isFirstSearchOpen(disk));
}

/**
 * A member, which has all keys. If none is ready, a node whose volumes have backups in the shared repository, because their upkeep gets its key.
 * The volume's own node is preferred, since it must reach the store anyway. Another may lack restic or the folder, so they take turns.
 */
export function findSearchingNode(world: World, volume: string, turn: number): string | undefined {
  const isReady = (node: string): boolean => isResponding(world, node) && agentSupports(world, node, "ownRepositories");
  const members = allMembers(world).flatMap(({ name }) => (isReady(name) ? name : []));
  const nodes = members.length > 0 ? members : listNodesWithSharedBackups(world).filter(isReady);
  const home = world.get(volumes, volume)?.row.node;
  return nodes.find((node) => node === home) ?? nodes[turn % nodes.length];
}

/** Why a search must fail, or null. One that waited for another node would hold up the jobs of the volume's instance. */
export function findSearchFault(world: World, { searchesShared, volume, node }: VolumeJobRow): string | null {
  if (searchesShared !== true) return null;
  const hasNode = node === null ? findSearchingNode(world, volume, 0) !== undefined : isResponding(world, node);
  return hasNode ? null : `${node ?? "a node that may open the shared repository"} does not answer`;
}

function findRefusal(world: World, volume: string): VolumeJobRow | undefined {
  const last = jobsOf(world, volume).findLast(({ row }) => row.task.kind === "backup");
  return last?.row.state === "failed" && last.row.outcome.faultKind === "unread-backups" ? last.row : undefined;
}

function listDueAhead(world: World, volume: string): readonly string[] {
  const { next, backups } = catalogOf(world, volume);
  if (next.backup === null || backups.length > 0 || findRecord(world, sharedRepository) === undefined) return [];
  if (!usesClusterStorage(world, specOfVolume(world, volume))) return [];
  return isSharedUnsearched(world, volume) && listSearches(world, volume).length === 0 ? [volume] : [];
}

function listDueAfter(world: World, refused: VolumeJobRow): readonly string[] {
  const isTried = (disk: string): boolean =>
    listSearches(world, disk).some(({ row }) => isOpen(row) || row.requested.index > refused.requested.index);
  return disksOf(refused).filter(
    (disk) => usesClusterStorage(world, specOfVolume(world, disk)) && isSharedUnsearched(world, disk) && !isTried(disk),
  );
}

function isCleared(world: World, refused: VolumeJobRow, disk: string): boolean {
  if (isSharedUnsearched(world, disk)) return false;
  // Only its node knows which disks of a machine began empty, so it judges the repeated backup by what the search has found.
  if (refused.vm !== undefined) return true;
  return catalogOf(world, disk).backups.every((each) => repositoryOf(each) !== sharedRepository);
}

function listNodesWithSharedBackups(world: World): readonly string[] {
  const nodes = Array.from(world.all(catalogs)).flatMap(({ id }) => {
    const { location, backups } = catalogOf(world, id);
    const hasShared = backups.some((backup) => isMadeHere(backup) && repositoryOf(backup) === sharedRepository);
    const isInClusterStorage =
      location === findClusterStorage(world)?.address && usesClusterStorage(world, specOfVolume(world, id));
    return hasShared && isInClusterStorage ? (world.get(volumes, id)?.row.node ?? []) : [];
  });
  return [...new Set(nodes)].toSorted();
}

const listSearches = (world: World, volume: string): readonly VolumeJob[] =>
  world.by(volumeJobs, "volume", volume).filter(({ row }) => row.searchesShared === true);
