/**
 * Finds the logs of a volume's database by its own base backups, so a log belongs to whoever they belong to (../../backup/ownership.ts).
 * A volume has one log for each cluster, application and id that it has had.
 */
import { join } from "node:path";
import { History, joinSpans } from "@aether/core/internal/storage/database/history";
import type { Span } from "@aether/core/internal/storage/database/kinds";
import { spansMax } from "@aether/core/internal/storage/job/limits";
import { repositoryOf } from "@aether/core/internal/storage/job/repository-names";
import type { BackupDatabase } from "@aether/core/internal/storage/job/shapes";
import { databaseOf } from "../../backup/database-tags.ts";
import type { Job } from "../../backup/job.ts";
import { applicationOf, type Claimed } from "../../backup/ownership.ts";
import { listPieces, logFolderOf, LogStore, type LogOwner, type StoredPiece } from "./store.ts";

export interface Base extends BackupDatabase {
  readonly backup: Claimed;
}

export interface VolumeLog {
  readonly repository: string;
  readonly owner: LogOwner;
  /** Oldest first. */
  readonly bases: readonly Base[];
  readonly pieces: readonly StoredPiece[];
  readonly history: History<Base, StoredPiece>;
}

/** `backups` are the volume's own, oldest first. The log of the newest base backup comes last. It needs no key of a repository. */
export async function listLogs(job: Job, backups: readonly Claimed[]): Promise<readonly VolumeLog[]> {
  const { cluster, replacedClusters = [] } = job.order;
  const bases = backups.flatMap((backup) => {
    const database = databaseOf(backup);
    return database === undefined ? [] : { ...database, backup };
  });
  const placeOf = ({ backup }: Base): string => `${repositoryOf(backup)} ${logFolderOf(logOwnerOf(job, backup))}`;
  const logs: VolumeLog[] = [];
  for (const group of Map.groupBy(bases.toReversed(), placeOf).values()) {
    const owner = logOwnerOf(job, group[0]!.backup);
    const repository = repositoryOf(group[0]!.backup);
    const all = await listPieces(await (await job.repositories.open(job.signal, repository)).openFiles(), owner);
    // A cluster that a rebuild has replaced may only have been cut off, and write on.
    const replacedAt = replacedClusters.find(({ id }) => id === owner.cluster && id !== cluster)?.at ?? Infinity;
    const pieces = all.filter(({ at }) => at <= replacedAt);
    logs.unshift({ repository, owner, bases: group.toReversed(), pieces, history: new History(pieces, group) });
  }
  return logs;
}

export const logOwnerOf = ({ order }: Job, backup: Pick<Claimed, "host" | "tags">): LogOwner => ({
  cluster: backup.tags.get("cluster") ?? "",
  tenant: order.tenant,
  application: applicationOf(backup) ?? "",
  volume: backup.host.split("@", 1).join(),
});

/** Whether the database of the job's volume writes to that log. */
export function isPresentLog({ order }: Job, owner: LogOwner): boolean {
  return (
    owner.cluster === order.cluster && owner.volume === order.volume && owner.application === (order.owner?.application ?? "")
  );
}

export const listSpans = (logs: readonly VolumeLog[]): readonly Span[] =>
  joinSpans(logs.flatMap(({ history }) => history.listSpans())).slice(-spansMax);

export async function openLog(job: Job, { repository, owner }: VolumeLog, signal = job.signal): Promise<LogStore> {
  return LogStore.open(await job.repositories.open(signal, repository), owner, join(job.scratchFolder, "pieces"));
}
