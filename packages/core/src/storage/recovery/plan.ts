/**
 * Chooses from where a lost volume comes back. It reads only answers of the API, so that the command and the dashboard show the same plan.
 * The first source that fits is taken:
 *
 * 1. A current synchronous copy, which loses nothing.
 * 2. The other instances of its group. A member with old data would contradict what it has acknowledged to them.
 * 3. The newer of the replica and the newest backup, which is never one that a restore has left behind, or that of a deleted volume.
 *    The backup of a database is as new as the end of its log.
 */
import { secondText } from "../../kernel/text/day-text.ts";
import { spanText } from "../../kernel/text/span-text.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import type { WorkloadShown } from "../../workloads/workload/shapes.ts";
import { shownBackupId, findRecoverable } from "../backup/newest.ts";
import type { LogShown } from "../backup/point-in-time/shapes.ts";
import { listPlannedSecrets } from "../backup/sets/plan-text.ts";
import type { CatalogShown, JobShown, RestorePlan } from "../backup/shapes.ts";
import type { Backup } from "../job/shapes.ts";
import type { VolumeShown } from "../volume/shapes.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { shownVolumeName } from "../../workloads/names/words.ts";

export type RecoverySource =
  | { readonly kind: "copy"; readonly node: string }
  | { readonly kind: "replica"; readonly node: string; readonly at: number }
  | BackupSource
  /** Each way on gives up data that the volume's node may still have, so a person takes it by the volume's name. */
  | { readonly kind: "none"; readonly why: string; readonly command: string };

/** With `replay`, the fields are those of the log's `recovery`. */
export interface BackupSource extends Partial<Recovery> {
  readonly kind: "backup";
  readonly backup: string;
  readonly at: number;
  /** The id under which `aether app backup list` shows it. */
  readonly set?: string;
}
type Recovery = NonNullable<LogShown["recovery"]>;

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
  readonly log?: LogShown | undefined;
  readonly answeringNodes: readonly string[];
  /** Its workload has `[peers]`, and a ready instance on another node. */
  readonly hasReadyPeers: boolean;
}

type LostVolume = Pick<VolumeShown, "id" | "fullName" | "replication" | "copies">;

/** Shared storage and cloud disks outlive a node. An empty volume begins anew wherever its instance starts. */
export function isLostWith(node: string, { node: holder, deleting, lost, driver, isEmpty }: VolumeShown): boolean {
  if (isEmpty === true) return false;
  return holder === node && !deleting && (lost !== undefined || !(isShared(driver) || isOnCloudDisk(driver)));
}

/** By what `fence show` says of the node. */
export const isAnswering = ({ contact, state }: { readonly contact: string; readonly state: string }): boolean =>
  contact === "reachable" && state !== "proven";

/**
 * What a recovery of the node brings back. A node that answers and has lost volumes has got a new machine, or has lost one cloud disk.
 * Its other volumes then stay as they are, and nobody has to say that it is off.
 */
export function selectVolumes(node: string, all: readonly VolumeShown[], answers: boolean) {
  const volumes = all.filter((volume) => isLostWith(node, volume));
  const lost = volumes.filter((volume) => volume.lost !== undefined);
  return answers && lost.length > 0 ? { volumes: lost, isNodeBack: true } : { volumes, isNodeBack: false };
}

export const hasReadyPeerBesides = (node: string, workload: WorkloadShown | null): boolean =>
  workload?.spec.template.peers !== undefined && workload.instances.some((each) => each.ready && each.node !== node);

export function planRecovery(volume: LostVolume, survivors: Survivors): VolumeRecovery {
  const source = chooseSource(volume, survivors);
  // The end of a database's log has the present passwords.
  const goesBack = "at" in source && !(source.kind === "backup" && source.replay?.kind === "end");
  const secrets = goesBack ? listPlannedSecrets([survivors.restorePlan], source.at) : [];
  return { volume: volume.id, name: shownVolumeName(volume), source, ...(secrets.length > 0 && { secrets }) };
}

function chooseSource(volume: LostVolume, survivors: Survivors): RecoverySource {
  const { replication, copies = [] } = volume;
  const name = shownVolumeName(volume);
  const { backups, answeringNodes, hasReadyPeers } = survivors;
  const otherCopies = copies.slice(1).filter(({ node }) => answeringNodes.includes(node));
  const current = otherCopies.find(({ state }) => state === "current");
  if (current !== undefined) return { kind: "copy", node: current.node };
  const [behind] = otherCopies;
  if (behind !== undefined)
    return {
      kind: "none",
      why: `its copy on ${behind.node} may be behind`,
      command: `aether volume choose ${name} ${behind.node}`,
    };

  const remove = `aether volume remove ${name}`;
  if (hasReadyPeers) return { kind: "none", why: "its peers have the data, and fill an empty volume", command: remove };

  const backup = chooseBackup(survivors);
  if (replication?.node != null && replication.asOf !== null) {
    const { node, asOf, maxLossMs } = replication;
    if (replication.standby?.isInSync === true && answeringNodes.includes(node)) return { kind: "copy", node };
    const isNewest = backup?.isCurrent !== true && asOf >= (backup?.at ?? 0);
    // With `max_loss` the cluster may promote the replica by itself, and a restore would then replace new writes.
    if (answeringNodes.includes(node) && (isNewest || (maxLossMs ?? 0) > 0)) return { kind: "replica", node, at: asOf };
    if (backups.length === 0)
      return { kind: "none", why: `its only replica is on ${node}, which does not answer`, command: `aether node show ${node}` };
  }
  if (backup !== undefined) return backup;
  const last = backups.at(-1);
  if (last !== undefined)
    return {
      kind: "none",
      why: explainUnfitBackups(backups),
      command: `aether volume restore ${name} --backup ${shownBackupId(last)}`,
    };
  return { kind: "none", why: "it has no copy and no backup, and waits until you give its data up", command: remove };
}

function chooseBackup({ backups, log }: Survivors): BackupSource | undefined {
  const backup = findRecoverable(backups);
  if (backup === undefined) return undefined;
  const source = { kind: "backup", backup: backup.id, at: backup.at, ...(backup.set && { set: backup.set.id }) } as const;
  return { ...source, ...log?.recovery };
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
  const origin = source.kind === "replica" ? `its replica on ${source.node}` : `backup ${source.set ?? source.backup}`;
  const earlier = secrets.map((path) => `; the secret ${path} goes back to its value of that time`).join("");
  const age = spanText(Math.max(0, now - source.at));
  if (source.kind === "backup" && source.isCurrent === true)
    return `${name}: from ${origin} and its log; at most the last minute before its node fell silent is lost`;
  if (source.kind === "backup" && source.replay !== undefined)
    return `${name}: from ${origin} and its log up to ${secondText(source.at)}, ${age} ago; later writes are lost${earlier}`;
  return `${name}: from ${origin}, ${age} old; later writes are lost${earlier}`;
}

/** One line for each application in which a database comes back newer than another volume. */
export function warnOfOlderFiles(plan: readonly VolumeRecovery[]): readonly string[] {
  return [...Map.groupBy(plan, ({ name }) => name.split("/")[0]).values()].flatMap((own) => {
    if (own.every(({ source }) => !("replay" in source))) return [];
    const older = own.filter(({ source }) => "at" in source && !("replay" in source)).map(({ name }) => name);
    return older.length === 0 ? [] : `warning: the database comes back newer than ${older.join(", ")}, so ${olderFilesText}`;
  });
}

export const olderFilesText = "its last rows may refer to data that is lost";
