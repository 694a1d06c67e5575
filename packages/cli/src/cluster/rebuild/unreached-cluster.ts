/**
 * The old cluster may run where this computer does not reach it. What it writes must not mix with the new cluster's backups:
 * - The git remote refuses its pushes once the new cluster has pushed. A push before that shows that it lives, and stops the rebuild.
 * - The volumes' repositories cannot refuse it, so the new cluster ignores its later backups.
 */
import { parseReplacedClusters, replacedClustersKey } from "@aether/core/internal/storage/backup/replaced-clusters";
import type { VolumeRecovery } from "@aether/core/internal/storage/recovery/plan";
import { clientOf, once } from "../../base/context/api.ts";
import { nullIfNotFound, orNull } from "../../base/placement/read.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { Session } from "../../storage/volume/backup-api.ts";
import type { Recovery } from "../recovery-file/format.ts";
import { choosePlace, fetchBackedUpCluster, type BackedUpCluster } from "../recovery-file/read.ts";

export interface Origin {
  readonly recovery: Recovery;
  /** What the cluster is rebuilt from. */
  readonly old: BackedUpCluster;
  /** The remote's newest backup when this run began. */
  readonly newest: BackedUpCluster | null;
}

/** Null if the remote cannot be read: it may be lost too. */
export const fetchNewest = (recovery: Recovery, shell: Shell): Promise<BackedUpCluster | null> =>
  orNull(fetchBackedUpCluster(recovery, choosePlace(recovery), shell));

export async function ignoreLaterBackups(
  { api, context }: Session,
  { old, newest }: Origin,
  restored: readonly VolumeRecovery[],
): Promise<void> {
  const { settings } = clientOf(api);
  const recorded = parseReplacedClusters((await settings.get(replacedClustersKey).catch(nullIfNotFound))?.value);
  const ids = new Set([old.row.clusterId, (newest ?? old).row.clusterId]);
  for (const { id } of [...recorded, context.cluster]) ids.delete(id);
  if (ids.size === 0) return;
  // This computer's clock may be behind the old cluster's.
  const at = Math.max(Date.now(), old.at, ...restored.map(({ source }) => (source.kind === "backup" ? source.at : 0)));
  const value = [...recorded, ...[...ids].map((id) => ({ id, at }))];
  const description = "Clusters that a rebuild has replaced. Their later backups of volumes are ignored.";
  await settings.put(replacedClustersKey, once({ body: { value, description } }));
}

export async function refuseLaterPush({ shell, context }: Session, { recovery, newest }: Origin): Promise<void> {
  if (newest === null) return;
  const present = await fetchNewest(recovery, shell);
  if (present === null || present.commit === newest.commit || present.row.clusterId === context.cluster.id) return;
  throw new Failure(
    exit.rejected,
    `the old ${recovery.name} still runs: during the rebuild it has pushed a backup of ${momentText(present.at)}, so it may have newer data`,
    `to go on with the new cluster, switch the old machines off and run this again; to remove the new one: aether cluster destroy ${recovery.name}`,
  );
}
