/**
 * A database's log is of use only after a base backup. So the leader requests one at once when the node reports that none leads to the present
 * data: for a new database, and after a gap (docs/internals/storage.md).
 *
 * The job is no part of a set, so it refuses no request. A list runs beside it, and a restore cancels it. It counts as scheduled, so a volume
 * that began empty does not bury an earlier volume's backups with it.
 */
import { backoffMs } from "../../kernel/backoff.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { DatabaseBaseRequested, type LogTerms } from "../database/events.ts";
import { databases, type DatabaseRow } from "../database/state.ts";
import { repositoryOf, sharedRepository } from "../job/repository-names.ts";
import type { BackupDatabase } from "../job/shapes.ts";
import { findOwedBackup, isAtRest } from "./after-restore.ts";
import { request } from "./request.ts";
import { catalogOf } from "./state.ts";
import { continuesBackups } from "./timeline.ts";

const retryMs = 15_000;
const retryMsMax = 3_600_000;

/** A step of a volume's review. */
export function requestBaseBackup(world: World, volume: string, newJobId: string, now: number): readonly DomainEvent[] {
  const row = world.get(databases, volume)?.row;
  // A log that is behind tells that the store is away, or the server.
  if (row?.log.kind !== "copying" || !lacksBaseBackup(world, volume, row) || now < (row.retryAt ?? 0)) return [];
  if (!isAtRest(world, volume) || findOwedBackup(world, volume) !== undefined || hasOnlyFoundBackups(world, volume, row))
    return [];
  const retryAt = now + backoffMs(retryMs, row.attempts, retryMsMax);
  return [request(world, newJobId, { kind: "backup", forLog: true }), DatabaseBaseRequested.of(volume, { retryAt })];
}

/** The node's report comes a moment after the backup that it has asked for. Both times are by the node's clock. */
export function lacksBaseBackup(world: World, volume: string, { needsBase, terms }: DatabaseRow): boolean {
  if (needsBase === null || terms === null) return false;
  return listBaseBackups(world, volume, terms).every(({ endedAt }) => endedAt < needsBase.since);
}

/** Those in the repository of the log, oldest first. */
export function listBaseBackups(world: World, volume: string, { repository, own }: LogTerms): readonly BackupDatabase[] {
  const { location, backups } = catalogOf(world, volume);
  if (location !== repository.location) return [];
  return backups.flatMap((backup) => (repositoryOf(backup) === (own?.name ?? sharedRepository) && backup.database) || []);
}

/** A drill, or any cluster that only tries another's backups, must not make its data the newest for that other cluster. */
function hasOnlyFoundBackups(world: World, volume: string, { terms }: DatabaseRow): boolean {
  const { location, backups } = catalogOf(world, volume);
  return location === terms?.repository.location && backups.length > 0 && !continuesBackups(world, volume);
}
