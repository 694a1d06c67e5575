/**
 * The old cluster may run where this computer does not reach it. What it writes must not mix with the new cluster's backups:
 * - The git remote refuses its pushes once the new cluster has pushed. A push before that shows that it lives, and stops the rebuild.
 * - The volumes' repositories cannot refuse it, so the new cluster ignores its later backups.
 */
import { join } from "node:path";
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import { parseReplacedClusters, replacedClustersKey } from "@aether/core/internal/storage/backup/replaced-clusters";
import type { DeletedHosts } from "@aether/core/internal/storage/job/shapes";
import type { VolumeRecovery } from "@aether/core/internal/storage/recovery/plan";
import { clientOf, once } from "../../base/context/api.ts";
import { nullIfNotFound, orNull } from "../../base/placement/read.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { shortCommit } from "../../base/repository/commit-text.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { Session } from "../../storage/backup/api.ts";
import type { Recovery } from "../recovery-file/format.ts";
import { choosePlace, fetchBackedUpCluster, type BackedUpCluster } from "../recovery-file/read.ts";

export interface Origin {
  readonly recovery: Recovery;
  /** What the cluster is rebuilt from. */
  readonly old: BackedUpCluster;
  /** The remote's newest backup when this run began. */
  readonly newest: BackedUpCluster | null;
  /** The remote's newest commit when the first run began. Null if that could not read the remote. */
  readonly firstSeen: string | null;
  /** Only the first run has this proof. */
  readonly deleted: DeletedHosts | undefined;
}

/** What a rebuild expects as the remote's newest backup. */
export interface Expected extends Pick<Origin, "firstSeen"> {
  readonly restored: Pick<BackedUpCluster, "commit" | "at">;
  readonly newClusterId: string;
  /** `--ignore-backup`. */
  readonly ignored: string | undefined;
}

export const firstSeenFile = (home: string, name: string): string => join(clusterFolder(home, name).root, "rebuild.commit");

/** A later run must not take a push between the runs for what the rebuild began with. */
export async function keepFirstSeen(file: string, newest: BackedUpCluster | null): Promise<string | null> {
  const commit = (await readIfThere(file)) ?? newest?.commit ?? "";
  await writeDurably(file, commit, 0o600);
  return commit === "" ? null : commit;
}

/** Null if the remote cannot be read: it may be lost too. */
export const fetchNewest = (recovery: Recovery, shell: Shell): Promise<BackedUpCluster | null> =>
  orNull(fetchBackedUpCluster(recovery, choosePlace(recovery), shell));

export async function ignoreLaterBackups(
  { api, context }: Session,
  { old, newest, deleted }: Origin,
  restored: readonly VolumeRecovery[],
): Promise<void> {
  const { settings } = clientOf(api);
  const recorded = parseReplacedClusters((await settings.get(replacedClustersKey).catch(nullIfNotFound))?.value);
  const ids = new Set([old.row.clusterId, (newest ?? old).row.clusterId]);
  for (const { id } of [...recorded, context.cluster]) ids.delete(id);
  if (ids.size === 0) return;
  // This computer's clock may be behind the old cluster's.
  const at = Math.max(Date.now(), old.at, ...restored.map(({ source }) => (source.kind === "backup" ? source.at : 0)));
  const value = [...recorded, ...[...ids].map((id) => ({ id, at, ...(id === old.row.clusterId && deleted && { deleted }) }))];
  const description = "Clusters that a rebuild has replaced. Their later backups of volumes are ignored.";
  await settings.put(replacedClustersKey, once({ body: { value, description } }));
}

/** Throws if the old cluster has pushed since the rebuild began. A remote that was unreadable then may stay so, since it may be lost too. */
export async function checkRemote(
  { call, shell, context }: Session,
  { recovery, old, firstSeen }: Origin,
  restoredCommit = old.commit,
): Promise<"checked" | "unreadable"> {
  const present = await fetchNewest(recovery, shell);
  if (present !== null) {
    const restored = { commit: restoredCommit, at: old.at };
    refuseLaterPush(present, { firstSeen, restored, newClusterId: context.cluster.id, ignored: call.text("ignore-backup") });
    return "checked";
  }
  const doubt = `the remote's newest backup cannot be read, so the old ${recovery.name} may have newer data`;
  if (choosePlace(recovery, call.text("from-backup")).repository === recovery.remote && firstSeen !== null)
    throw new Failure(exit.notReady, doubt, "run this again");
  shell.err(`warning: ${doubt}; nothing is pushed\n`);
  return "unreadable";
}

export function refuseLaterPush(
  { commit, at, row }: BackedUpCluster,
  { firstSeen, restored, newClusterId, ignored }: Expected,
): void {
  if (commit === firstSeen || commit === restored.commit || row.clusterId === newClusterId) return;
  // The copy that was restored may be ahead of a remote which has come back.
  if (firstSeen === null && at <= restored.at) return;
  if (ignored === commit || ignored === shortCommit(commit)) return;
  throw new Failure(
    exit.rejected,
    `the old ${row.name} has pushed commit ${shortCommit(commit)} of ${momentText(at)}, which this rebuild lacks: it may still run, with newer data`,
    `switch the old machines off; to go on without that data, add --ignore-backup ${shortCommit(commit)}\n` +
      `      to get that data, and lose what the new cluster has stored: aether cluster destroy ${row.name}; then run this again`,
  );
}
