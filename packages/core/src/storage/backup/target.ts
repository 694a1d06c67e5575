/** What the rows say of a job's volume: its declaration, its policy and its snapshots. */
import type { Identity } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { snapshotPolicyOf } from "../../sites/profile/state.ts";
import type { JobTask, Snapshot } from "../job/shapes.ts";
import { isKnownEmpty, asMigrated, volumes } from "../volume/state.ts";
import type { BackupPolicy } from "../../workloads/spec/backup.ts";
import { isShared, isStandalone, storageOf } from "../../workloads/spec/storage.ts";
import { visibleWorkload } from "../../workloads/tenant/tenant-visibility.ts";
import { findDistantWriter, workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { entryOfVolume, specOfVolume } from "../volume/replicas.ts";
import { catalogOf } from "./state.ts";
import { isPartial, usesRepository } from "../job/state.ts";
import { backupPolicyOf, policyOfDefaults } from "../../workloads/spec/default-backup.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";

/** With the storage that migrations have given it. A standalone volume that no file names has only its row. */
export function declarationOf(world: World, id: string): ReturnType<typeof entryOfVolume> {
  const entry = entryOfVolume(world, id);
  const row = world.get(volumes, id)?.row;
  if (entry !== undefined) return asMigrated(entry, row);
  return row !== undefined && isStandalone(id) ? { name: id, path: "", sizeBytes: row.sizeBytes, ...storageOf(row) } : undefined;
}

/** Whether backups and snapshots pass the volume over. The command of `before` may write a dump into an empty one. */
export function hasNothingToBackUp(world: World, id: string): boolean {
  const row = world.get(volumes, id)?.row;
  return row !== undefined && isKnownEmpty(world, row) && resolveBackupPolicy(world, id).before === undefined;
}

/** Whether the caller may know of its jobs, snapshots and backups. */
export function maySeeVolume(world: World, caller: Pick<Identity, "name">, id: string): boolean {
  const row = world.get(volumes, id)?.row;
  const isOfWorkload = !isStandalone(id) && row?.shortName === undefined;
  if (isOfWorkload) return visibleWorkload(world, caller, workloadOfVolume(world, id)) !== undefined;
  return row !== undefined && sees(caller, row.tenant);
}

/** Whether the job must run where the volume's data is. The other kinds need only the repository, or data that was set aside. */
export const needsData = (task: JobTask): boolean =>
  isPartial(task) || !["verify", "list", "restore", "read", "drill", "reclaim"].includes(task.kind);

/** The folders that backups of this volume leave out, each below its top. */
export function excludedFoldersOf(world: World, volume: string): readonly string[] {
  const prefix = `${declarationOf(world, volume)?.name}/`;
  const all = specOfVolume(world, volume)?.backup?.exclude ?? [];
  return all.filter((path) => path.startsWith(prefix)).map((path) => path.slice(prefix.length));
}

export function resolveBackupPolicy(world: World, volume: string, task?: JobTask): BackupPolicy {
  const spec = findPolicySpec(world, volume, task);
  const policy = backupPolicyOf(world, spec) ?? policyOfDefaults;
  const isDefaultMethod = policy.method !== spec?.backup?.method;
  return {
    ...policy,
    ...(policy.snapshotSchedule === undefined && snapshotPolicyOf(world)),
    ...(isDefaultMethod && hasDistantWriter(world, volume) && { method: "live" }),
  };
}

/** The default repository's secrets are the cluster's, also for a tenant's volume. */
export function borrowsClusterSecrets(world: World, volume: string, task: JobTask): boolean {
  const spec = findPolicySpec(world, volume, task);
  return usesRepository(task) && spec?.tenant !== undefined && spec.backup?.repository === undefined;
}

/** Another volume's backups are in that one's repository, if its workload is still there. Tenants never share them. */
export function findPolicySpec(world: World, volume: string, task: JobTask | undefined): WorkloadSpec | undefined {
  const own = specOfVolume(world, volume);
  const source = task !== undefined && "from" in task ? specOfVolume(world, task.from) : undefined;
  const isUsable = backupPolicyOf(world, source)?.repository !== undefined && source?.tenant === own?.tenant;
  return isUsable ? source : own;
}

/** No node can pause a writer on another node. A deployment with several writers must write `method`, but scaling can add one later. */
function hasDistantWriter(world: World, volume: string): boolean {
  const row = world.get(volumes, volume)?.row;
  return row !== undefined && isShared(row.driver) && findDistantWriter(world, volume, row.node) !== undefined;
}

/** The snapshots that the volume can use. Snapshots stay on their node when the volume moves to another. */
export function listSnapshots(world: World, volume: string): readonly Snapshot[] {
  const { snapshots, snapshotsOn } = catalogOf(world, volume);
  const row = world.get(volumes, volume)?.row;
  return row?.wanted === "kept" && (snapshotsOn === null || snapshotsOn === row.node) ? snapshots : [];
}

/** Whether the volume's data is being deleted on this node. The deletion would also remove data that is restored there meanwhile. */
export function isBeingDeletedOn(world: World, volume: string, node: string): boolean {
  const row = world.get(volumes, volume)?.row;
  return row?.wanted === "deleted" && (row.node === node || isShared(row.driver));
}
