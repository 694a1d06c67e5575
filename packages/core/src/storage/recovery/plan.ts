/**
 * Chooses from where a lost volume comes back. It reads only answers of the API, so that the command and the dashboard show the same plan.
 * The first source that fits is taken:
 *
 * 1. A current synchronous copy, which loses nothing.
 * 2. The other instances of its group. A member with old data would contradict what it has acknowledged to them.
 * 3. The newer of the replica and the newest backup, which is never one that a restore has left behind, or that of a deleted volume.
 */
import { spanText } from "../../kernel/text/span-text.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import type { WorkloadShown } from "../../workloads/workload/shapes.ts";
import { findRecoverable } from "../backup/newest.ts";
import { listPlannedSecrets } from "../backup/sets/plan-text.ts";
import type { CatalogShown, JobShown, RestorePlan } from "../backup/shapes.ts";
import type { Backup } from "../job/shapes.ts";
import type { VolumeShown } from "../volume/shapes.ts";

export type RecoverySource =
  | { readonly kind: "copy"; readonly node: string }
  | { readonly kind: "replica"; readonly node: string; readonly at: number }
  /** `set`: the id under which `aether app backup list` shows it. */
  | { readonly kind: "backup"; readonly backup: string; readonly at: number; readonly set?: string }
  /** Each way on gives up data that the volume's node may still have, so a person takes it by the volume's name. */
  | { readonly kind: "none"; readonly why: string; readonly command: string };

export interface VolumeRecovery {
  readonly volume: string;
  /** As people write it. */
  readonly name: string;
  readonly source: RecoverySource;
  /** The secrets that go back to an earlier value with the data. Absent if there are none. */
  readonly secrets?: readonly string[];
}

export interface Survivors {
  /** Oldest first. */
  readonly backups: readonly Pick<Backup, "id" | "at" | "set" | "isLeftBehind" | "isIncomplete" | "isOfDeletedVolume">[];
  readonly restorePlan?: RestorePlan | undefined;
  readonly answeringNodes: readonly string[];
  /** Its workload has `[peers]`, and a ready instance on another node. */
  readonly hasReadyPeers: boolean;
}

type LostVolume = Pick<VolumeShown, "id" | "fullName" | "replication" | "copies">;

/** Shared storage outlives a node. */
export const isLostWith = (node: string, volume: VolumeShown): boolean =>
  volume.node === node && !volume.deleting && !isShared(volume.driver);

export const hasReadyPeerBesides = (node: string, workload: WorkloadShown | null): boolean =>
  workload?.spec.template.peers !== undefined && workload.instances.some((each) => each.ready && each.node !== node);

export function planRecovery(volume: LostVolume, survivors: Survivors): VolumeRecovery {
  const source = chooseSource(volume, survivors);
  const secrets = "at" in source ? listPlannedSecrets([survivors.restorePlan], source.at) : [];
  return { volume: volume.id, name: volume.fullName ?? volume.id, source, ...(secrets.length > 0 && { secrets }) };
}

function chooseSource({ id, replication, copies = [] }: LostVolume, survivors: Survivors): RecoverySource {
  const { backups, answeringNodes, hasReadyPeers } = survivors;
  const otherCopies = copies.slice(1).filter(({ node }) => answeringNodes.includes(node));
  const current = otherCopies.find(({ state }) => state === "current");
  if (current !== undefined) return { kind: "copy", node: current.node };
  const [behind] = otherCopies;
  if (behind !== undefined)
    return {
      kind: "none",
      why: `its copy on ${behind.node} may be behind`,
      command: `aether volume choose ${id} ${behind.node}`,
    };

  const remove = `aether volume remove ${id}`;
  if (hasReadyPeers) return { kind: "none", why: "its peers have the data, and fill an empty volume", command: remove };

  const backup = findRecoverable(backups);
  if (replication?.node != null && replication.asOf !== null) {
    const { node, asOf, maxLossMs } = replication;
    const isNewest = asOf >= (backup?.at ?? 0);
    // With `max_loss` the cluster may promote the replica by itself, and a restore would then replace new writes.
    if (answeringNodes.includes(node) && (isNewest || maxLossMs !== null)) return { kind: "replica", node, at: asOf };
    if (backups.length === 0)
      return { kind: "none", why: `its only replica is on ${node}, which does not answer`, command: `aether node show ${node}` };
  }
  if (backup !== undefined)
    return { kind: "backup", backup: backup.id, at: backup.at, ...(backup.set && { set: backup.set.id }) };
  const last = backups.at(-1);
  if (last !== undefined)
    return { kind: "none", why: explainUnfitBackups(backups), command: `aether volume restore ${id} --backup ${last.id}` };
  return { kind: "none", why: "it has no copy and no backup, and waits until you give its data up", command: remove };
}

function explainUnfitBackups(backups: Survivors["backups"]): string {
  const own = backups.filter(({ isOfDeletedVolume }) => isOfDeletedVolume !== true);
  if (own.length === 0) return "its backups are those of a deleted volume of this name; to get that data back, name one";
  if (own.every(({ isIncomplete }) => isIncomplete === true)) return "each of its backups lacks its dump; name one";
  return "each of its backups would undo a restore that was made since; name one, and repeat that restore";
}

/** An instance needs all its volumes on one node. So replicas go first, whose node is given, and the restores follow one by one. */
export const orderRecoveries = (plan: readonly VolumeRecovery[]): readonly VolumeRecovery[] =>
  plan.toSorted((one, other) => Number(one.source.kind === "backup") - Number(other.source.kind === "backup"));

/** The job of an interrupted run is followed, and not requested again. */
export const findOpenRestore = ({ jobs }: CatalogShown): JobShown | undefined =>
  jobs.find(({ task, cancelling }) => task.kind === "restore" && task.path === undefined && !cancelling);

/** Several rounds of bids fit into this time. */
const unplacedMs = 30_000;

/** Such a job would wait for ever, so whoever follows it cancels it. */
export const isUnplaceable = ({ unplaced }: Pick<JobShown, "unplaced">, followedMs: number): boolean =>
  unplaced === true && followedMs > unplacedMs;

export function formatRecovery({ name, source, secrets = [] }: VolumeRecovery, now: number): string {
  if (source.kind === "none") return `${name}: does not come back: ${source.why}`;
  if (source.kind === "copy") return `${name}: from its current copy on ${source.node}; nothing is lost`;
  const origin = source.kind === "replica" ? `its replica on ${source.node}` : `backup ${source.backup}`;
  const whole = source.kind === "backup" && source.set !== undefined ? `, part of the application's backup ${source.set}` : "";
  const earlier = secrets.map((path) => `; the secret ${path} goes back to its value of that time`).join("");
  return `${name}: from ${origin}${whole}, ${spanText(Math.max(0, now - source.at))} old; later writes are lost${earlier}`;
}
