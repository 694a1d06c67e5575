/**
 * Secrets go with the data of the volumes that hold them (docs/internals/workloads.md).
 *
 * A backup has the values of its time. For a snapshot, an undo, and a value that the backup lacks, the secret's own row has them. The entry
 * that ends a restore sets the secret, so no instance starts on the restored data with another value.
 *
 * Invariant: a secret changes only when all volumes that hold it have come back with the same value. So the restore of one replica, or of a
 * copy that shares the secret, locks nobody out of the other volumes.
 */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { shortNameOf } from "../../workloads/names/names.ts";
import { hasUnrelatedUser, isSetting, listHeldSecrets, listHolders, listHoldingVolumes } from "../../workloads/secret/holders.ts";
import { sealedAt, secrets, findValueBefore, fingerprintOf } from "../../workloads/secret/state.ts";
import { listPlaces } from "../../workloads/secret/places.ts";
import { setToValueOfData } from "../../workloads/secret/with-data.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import type { Terms } from "../job/events.ts";
import { carriedSecretsMax } from "../job/limits.ts";
import type { Outcome, SecretOutcome } from "../job/shapes.ts";
import { jobsOf, type VolumeJobRow, volumeJobs, isPartial, replacesData, replacedBy } from "../job/state.ts";
import { scopeOfVolume, isCovered, listMembers } from "./sets/scope.ts";
import { catalogOf } from "./state.ts";
import { listSnapshots } from "./target.ts";
import { continuesBackups } from "./timeline.ts";
import { findEndOfService } from "./set-aside.ts";
import { lastRotation, runningRotation } from "../../identity/rotation/state.ts";
import { volumes } from "../volume/state.ts";

interface RestoredSecret {
  readonly outcome: SecretOutcome;
  readonly events: readonly DomainEvent[];
}

export function secretTerms(world: World, { volume, task }: VolumeJobRow): Pick<Terms, "secrets"> {
  const carriesSecrets = ["backup", "restore"].includes(task.kind) && !isPartial(task);
  if (!carriesSecrets) return {};
  // A restore also brings back a secret that was removed, or that a new cluster never had.
  const paths = listHeldSecrets(world, volume).filter((path) => task.kind === "restore" || sealedAt(world, path) !== undefined);
  return paths.length === 0
    ? {}
    : { secrets: paths.slice(0, carriedSecretsMax).map((path) => ({ path, use: describeUse(world, path) })) };
}

/** The first place that names the secret: a service, its variable or file, and the position among the secrets there. */
function describeUse(world: World, path: string): string {
  const users = world.by(workloads, "secret", path).filter(({ row }) => !isRemoved(row.wanted));
  // The holders come first, because a copy of the application may have other clients.
  for (const { id, row } of [...listHolders(world, path), ...users]) {
    const [place] = listPlaces(row.spec, path);
    if (place !== undefined)
      return `${shortNameOf(world, row.spec.service ?? id)} ${place.name.slice(-128).toWellFormed()} ${place.position}`;
  }
  return path;
}

/** For the entry that ends a job: the outcome to store in place of the node's, and the changes of secrets. */
export function restoreSecrets(world: World, job: VolumeJobRow, reported: Outcome) {
  const { sealedSecrets: _sealedSecrets, secrets: _secrets, ...outcome } = reported;
  const isRestored = job.state === "swapping" && outcome.fault === undefined && bringsEarlierData(job);
  const paths = isRestored ? listHeldSecrets(world, job.volume).slice(0, carriedSecretsMax) : [];
  const restored = paths.flatMap((path) => restoreSecret(world, job, path, reported) ?? []);
  return {
    outcome: { ...outcome, ...(restored.length > 0 && { secrets: restored.map((each) => each.outcome) }) },
    events: restored.flatMap(({ events }) => events),
  };
}

const bringsEarlierData = ({ task }: VolumeJobRow): boolean =>
  ["restore", "rollback", "reclaim"].includes(task.kind) && !isPartial(task);

/** Undefined if the secret has the data's value already. */
function restoreSecret(world: World, job: VolumeJobRow, path: string, reported: Outcome): RestoredSecret | undefined {
  const secret = world.get(secrets, path)?.row;
  // A secret that the cluster never had may be a file on the nodes. A setting that has never changed is only newer than the data.
  const mayDiffer = secret !== undefined && !(isSetting(path, secret) && secret.changes.length === 1);
  const state = isSetting(path, secret) ? "setting" : "unknown";
  const unknown: RestoredSecret | undefined = mayDiffer ? { outcome: { path, state }, events: [] } : undefined;
  const replay = "replay" in job.task ? job.task.replay : undefined;
  // The end of the log has the password that the cluster has now. Only a cluster that was set up anew needs that of the backup.
  if (replay?.kind === "end" && secret?.sealed != null && continuesBackups(world, job.volume)) return undefined;
  const ofBackup = isChangedByReplay(world, job) ? undefined : reported.sealedSecrets?.find((each) => each.path === path)?.sealed;
  const time = findTimeOfData(world, job);
  const ofCluster = secret === undefined || time === undefined ? undefined : findValueBefore(secret, time);
  const value = ofBackup ?? ofCluster;
  if (value === undefined) return unknown;
  // The members must be able to open the value. In a cluster that was made from a backup, the row may still have the former cluster's key.
  const hasPresentKey = value === ofBackup && !overlapsRotation(world, job);
  if (!hasPresentKey && value.keyId !== secret?.sealed?.keyId) return unknown;
  const fingerprint = fingerprintOf(value);
  if (secret?.sealed != null && fingerprint === fingerprintOf(secret.sealed)) return undefined;

  const known = ofCluster === undefined || time === undefined ? {} : { at: time };
  if (isSetting(path, secret)) return { outcome: { path, state: "setting", ...known }, events: [] };
  if (hasUnrelatedUser(world, path)) return { outcome: { path, state: "shared" }, events: [] };
  const changedAt = secret?.changes[0].at ?? 0;
  const volume = listAwaitedVolumes(world, job, path).find((id) => !awaitsValue(world, id, changedAt, fingerprint));
  if (volume !== undefined) return { outcome: { path, state: "waiting", volume, fingerprint }, events: [] };
  const events = setToValueOfData(world, path, value);
  return events === undefined ? unknown : { outcome: { path, state: "restored" }, events };
}

/** Whether a secret of the restored data got another value between the base backup and the time of the replay. */
function isChangedByReplay(world: World, { task }: VolumeJobRow): boolean {
  if (task.kind !== "restore" || task.replay?.kind !== "time") return false;
  const { at } = task.replay;
  const baseAt = catalogOf(world, task.from).backups.find(({ id }) => id === task.backup)?.at ?? at;
  const changes = listHeldSecrets(world, task.from).flatMap((path) => world.get(secrets, path)?.row.changes ?? []);
  return changes.some((change) => baseAt < change.at && change.at <= at);
}

function overlapsRotation(world: World, { requested }: VolumeJobRow): boolean {
  return runningRotation(world) !== undefined || (lastRotation(world)?.since ?? -Infinity) >= requested.at;
}

/**
 * The other volumes that must come back before the secret changes. Those of other applications always count. Of the job's own application,
 * a volume does not count if the application's restore cannot bring it back: it has no backups, or its instance was scaled away.
 */
function listAwaitedVolumes(world: World, job: VolumeJobRow, path: string): readonly string[] {
  const others = listHoldingVolumes(world, path).filter((id) => !replacedBy(job).includes(id));
  const application = scopeOfVolume(world, job.volume)?.application;
  if (application === undefined) return others;
  const { members, leftOut } = listMembers(world, { application });
  const isOmitted = (volume: string): boolean =>
    job.set !== undefined && world.get(volumeJobs, `${volume}.${job.set.id}`) === undefined;
  // A backup may lack the volume of one node, or of an image. That must not keep a restored database from its password.
  const required = members.filter(
    ({ volume, isOfNode, isOfImage }) => isOfNode !== true && !(isOfImage === true && isOmitted(volume)),
  );
  const awaited = new Set([...required.map(({ volume }) => volume), ...(isCovered(world, job.volume) ? [] : leftOut)]);
  const applicationOf = (id: string) => scopeOfVolume(world, id)?.application ?? world.get(volumes, id)?.row.keptFor;
  return others.filter((id) => awaited.has(id) || applicationOf(id) !== application);
}

/** When the restored data was the volume's. Undefined for the data of another volume or application, which had other secrets. */
function findTimeOfData(world: World, { volume, task }: VolumeJobRow): number | undefined {
  if (task.kind === "reclaim") return findEndOfService(world, volume, task);
  if (task.kind === "rollback") return listSnapshots(world, volume).find(({ name }) => name === task.name)?.at;
  if (task.kind !== "restore" || task.from !== volume) return undefined;
  if (task.replay?.kind === "time") return task.replay.at;
  return catalogOf(world, volume).backups.find(({ id, madeFor }) => task.backup.startsWith(id) && madeFor === undefined)?.at;
}

/** Whether the volume's data needs an earlier value of a secret, which still waits for another volume. */
export function hasWaitingSecret(world: World, volume: string): boolean {
  const outcomes = world.by(volumeJobs, "volume", volume).flatMap(({ row }) => row.outcome.secrets ?? []);
  return outcomes.some((outcome) => {
    const secret = world.get(secrets, outcome.path)?.row;
    if (outcome.state !== "waiting" || secret?.sealed == null) return false;
    const isBack = fingerprintOf(secret.sealed) === outcome.fingerprint;
    return !isBack && awaitsValue(world, volume, secret.changes[0].at, outcome.fingerprint);
  });
}

/** Whether the volume's last restore has brought this value, and the secret has not changed since. */
function awaitsValue(world: World, volume: string, changedAt: number, fingerprint: string): boolean {
  const last = jobsOf(world, volume).findLast(
    ({ row }) => replacesData(row.task) && row.state === "succeeded" && (row.endedAt ?? 0) >= changedAt,
  );
  return last?.row.outcome.secrets?.some((each) => each.state === "waiting" && each.fingerprint === fingerprint) === true;
}
