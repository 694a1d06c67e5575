/**
 * Finds the locks of hosts that are known to be gone, for which restic would wait 30 minutes. A living host of another cluster may have a
 * dead host's name, so each lock of that name must be from before the time at which the host was known to be gone.
 */
import type { ReplacedCluster } from "@aether/core/internal/storage/backup/replaced-clusters";
import type { DeadHost } from "@aether/core/internal/storage/job/shapes";
import { parseMessage, storedIn } from "./restic-output.ts";

export interface LockEvidence {
  /** The id in the tags of this cluster's backups. */
  readonly cluster?: string;
  /** The hosts that are proven to be off by now. */
  readonly deadHosts?: () => readonly DeadHost[];
  /** The clusters that rebuilds have replaced, after their operator has confirmed that their machines stay off. */
  readonly replacedClusters?: readonly ReplacedCluster[] | undefined;
}

/** Runs restic once, and resolves with its output. */
type RunRestic = (words: readonly string[]) => Promise<string>;

/** The locks that have one host name. */
interface HostLocks {
  readonly host: string;
  readonly ids: readonly string[];
  /** NaN if a date cannot be read, so that every comparison fails. */
  readonly renewedAt: number;
  readonly areExclusive: boolean;
}

/** A living restic renews its lock every five minutes. */
const renewedMs = 7 * 60_000;
/** Five minutes until the renewal that was missed, and then `silenceLimits.pruningMs`, after which a living agent ends the prune. */
const cutOffMs = 10 * 60_000;

/** Resolves with the names of their files in the repository's folder `locks`. */
export async function findStaleLocks(restic: RunRestic, evidence: LockEvidence): Promise<readonly string[]> {
  const { cluster, replacedClusters = [] } = evidence;
  const deadHosts = evidence.deadHosts?.() ?? [];
  if (deadHosts.length + replacedClusters.length === 0) return [];

  async function hasOnlyBackupsOf(clusters: readonly (string | undefined)[]): Promise<boolean> {
    const backups = storedIn(await restic(["snapshots", "--json", "--no-lock"]));
    return backups.every(({ tags }) => clusters.includes(tags.get("cluster")));
  }

  /** An exclusive lock need not have missed its renewal if all backups are this cluster's: nobody else has a reason to prune. */
  async function isOfFencedHost({ host, renewedAt, areExclusive }: HostLocks): Promise<boolean> {
    if (!deadHosts.some(({ name, offAt }) => name === host && renewedAt <= offAt)) return false;
    return Date.now() - renewedAt > renewedMs || (areExclusive && (await hasOnlyBackupsOf([cluster])));
  }

  /**
   * The old cluster may only be cut off, and a prune that went on would delete data that a new backup has reused. So its lock stays until
   * that prune has ended, unless its machine was deleted. Only an exclusive lock holds up backups.
   */
  async function isOfReplacedCluster({ host, renewedAt, areExclusive }: HostLocks): Promise<boolean> {
    const isOld = Date.now() - renewedAt > cutOffMs && replacedClusters.some(({ at }) => renewedAt <= at);
    const isDeleted = replacedClusters.some(
      ({ deleted }) => deleted?.names.includes(host) === true && renewedAt <= deleted.offAt,
    );
    return (isOld || isDeleted) && areExclusive && (await hasOnlyBackupsOf([cluster, ...replacedClusters.map(({ id }) => id)]));
  }

  const stale = [];
  for (const locks of await readLocks(restic))
    if ((await isOfFencedHost(locks)) || (await isOfReplacedCluster(locks))) stale.push(...locks.ids);
  return stale;
}

async function readLocks(restic: RunRestic): Promise<readonly HostLocks[]> {
  const listing = await restic(["list", "locks", "--no-lock", "--quiet"]);
  const locks = [];
  for (const id of listing.match(/^[0-9a-f]{64}$/gm) ?? [])
    locks.push({ id, lock: parseMessage(await restic(["cat", "lock", id, "--no-lock", "--quiet"])) });
  return [...Map.groupBy(locks, ({ lock }) => String(lock["hostname"]))].map(([host, named]) => ({
    host,
    ids: named.map(({ id }) => id),
    renewedAt: Math.max(...named.map(({ lock }) => Date.parse(String(lock["time"])))),
    areExclusive: named.every(({ lock }) => lock["exclusive"] === true),
  }));
}
