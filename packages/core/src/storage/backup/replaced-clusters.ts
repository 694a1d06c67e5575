/**
 * The clusters that rebuilds have replaced. Such a cluster may still run where nobody reaches it, and go on writing to the volumes'
 * repositories. Its later backups would pass for the newest. The record is a setting, so that backups carry it into the next rebuild.
 */
import * as Schema from "effect/Schema";
import { ownerListMax } from "../job/limits.ts";
import { DeletedHosts } from "../job/shapes.ts";

export const replacedClustersKey = "backup/replaced-clusters";

export interface ReplacedCluster {
  readonly id: string;
  /** Unix milliseconds. Its backups with a later date do not count. */
  readonly at: number;
  readonly deleted?: DeletedHosts;
}

/** A setting may hold any value. */
export const parseReplacedClusters = (value: unknown): readonly ReplacedCluster[] =>
  (Array.isArray(value) ? value : [])
    .filter(isReplacedCluster)
    .map(({ id, at, deleted }) => ({
      id,
      at,
      ...(Schema.is(DeletedHosts)(deleted) && { deleted: { names: deleted.names, offAt: deleted.offAt } }),
    }))
    .slice(-ownerListMax);

function isReplacedCluster(entry: unknown): entry is ReplacedCluster {
  const { id, at } = (entry ?? {}) as Record<string, unknown>;
  return typeof id === "string" && /^[\w-]{1,64}$/.test(id) && Number.isSafeInteger(at) && Number(at) >= 0;
}
