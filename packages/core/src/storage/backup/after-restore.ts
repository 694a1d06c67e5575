/**
 * A restore ends with a backup of the volumes that it has replaced, unless their last backup has that data. The application's other volumes
 * get none: they may be damaged and not yet restored, and their newest backup must stay the good one.
 *
 * The backup waits until the instances are ready, because its hooks need them. If it fails, it is tried once more, and then left to the
 * schedule. It starts no upkeep, and retention does not count it, so it pushes no other backup out.
 */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { isApplicationVolume, workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { isStandalone, slotOf } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { isResponding, usersOfVolume } from "../failover/volume-failover.ts";
import { isOfSet, isOpen, jobsOfSet, parentOf, replacesData, volumeJobs, type VolumeJob } from "../job/state.ts";
import { entryOfVolume } from "../volume/replicas.ts";
import { volumes } from "../volume/state.ts";
import { hasWaitingSecret } from "./data-secrets.ts";
import { explainUnfit, findHoldOn, listOpenSetJobs, requestBackups } from "./sets/jobs.ts";
import { listMembers, scopeOfVolume, type Member } from "./sets/scope.ts";
import { continuesBackups, findRestoreAfterBackup, listJobsOn } from "./timeline.ts";
import { findMachineTask } from "./sets/machine/disks.ts";
import { request } from "./request.ts";

const task = { kind: "backup", afterRestore: true } as const;
const attemptsMax = 2;

/** `newId` is random, and ends the ids of the jobs. */
export function requestBackupAfterRestore(world: World, volume: string, newId: string): readonly DomainEvent[] {
  const owed = findOwedBackup(world, volume);
  if (owed === undefined || !isAtRest(world, volume)) return [];
  const { restore, attempts } = owed;

  const vm = findMachineTask(world, volume);
  if (vm !== undefined) return [request(world, `${vm.disks[0]}.${newId}`, task, null, { vm })];
  // One volume's fault must not leave the others without their backups, so the second attempt takes each alone.
  const members = attempts.length === 0 ? listSetMembers(world, volume, restore) : [];
  if (members.length === 0 || explainUnfit(world, members) !== null) return [request(world, `${volume}.${newId}`, task)];
  const mayBegin = members.every((member) => isAtRest(world, member.volume)) && listOpenSetJobs(world, members).length === 0;
  return mayBegin ? requestBackups(world, members, newId, null, task) : [];
}

/** The restore whose backup is still to be requested, and the attempts that have failed. */
export function findOwedBackup(world: World, volume: string) {
  const restore = findRestoreAfterBackup(world, volume);
  if (restore === undefined || !continuesBackups(world, volume)) return undefined;
  const attempts = listJobsOn(world, volume).filter(
    ({ row }) => "afterRestore" in row.task && row.requested.index > restore.row.requested.index,
  );
  return attempts.length < attemptsMax && attempts.every(({ row }) => row.state === "failed") ? { restore, attempts } : undefined;
}

/** The volumes of the restore, if it was of a set or of a service's only volume. Otherwise none. */
function listSetMembers(world: World, volume: string, restore: VolumeJob): readonly Member[] {
  const scope = scopeOfVolume(world, volume);
  if (scope === undefined) return [];
  if (!isOfSet(restore.row)) {
    const { members } = listMembers(world, scope);
    return members.every((member) => member.volume === volume) ? members : [];
  }
  const restored = new Set(jobsOfSet(world, restore).map(({ row }) => row.volume));
  const members = listMembers(world, { application: scope.application }).members.filter((each) => restored.has(each.volume));
  return members.some((member) => member.volume === volume) ? members : [];
}

/** No restore or backup is under way, and whatever is to use the volume is ready. */
export function isAtRest(world: World, volume: string): boolean {
  const row = world.get(volumes, volume)?.row;
  const workload = world.get(workloads, workloadOfVolume(world, volume))?.row;
  if (row?.wanted !== "kept" || !isResponding(world, row.node) || workload === undefined || isRemoved(workload.wanted))
    return false;
  const isRestoring = world.by(volumeJobs, "instance", parentOf(volume)).some((job) => replacesData(job.row.task));
  const isBackingUp = world.by(volumeJobs, "volume", volume).some((job) => isOpen(job.row) && job.row.task.kind === "backup");
  if (isRestoring || isBackingUp || findHoldOn(world, [{ volume }]) !== undefined) return false;
  // The backup would store the secret's present value beside data that needs the earlier one.
  if (hasWaitingSecret(world, volume)) return false;

  const users = usersOfVolume(world, volume);
  if (users.length > 0) return users.every((user) => isReady(world, user));
  const { wanted, spec, stoppedSlots = [] } = workload;
  if (wanted === "stopped" || spec.type === "job" || entryOfVolume(world, volume) === undefined) return true;
  const slot = isApplicationVolume(world, volume) || isStandalone(volume) ? "0" : slotOf(volume);
  return stoppedSlots.includes(slot) || Number(slot) >= spec.replicas;
}
