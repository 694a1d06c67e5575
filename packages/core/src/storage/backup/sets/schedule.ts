/**
 * How a volume is backed up when its schedule is due. The volumes of an application that have the same schedule are backed up as one set.
 * Where no set can be made, a backup of the volume alone is better than none. The first case that applies decides:
 *
 * 1. The volume belongs to no set: alone.
 * 2. A restore holds the volume: it waits. A restore that has failed part-way has left data that is not worth a place among the kept backups.
 * 3. No set can be made for this due time, because a member is past it or cannot be backed up: alone.
 * 4. The members have open jobs: it waits for up to an hour, and then goes alone.
 * 5. A restore holds another member: alone. This volume's service runs on, and must not go without backups until a person comes.
 * 6. Otherwise the whole set is backed up.
 */
import { isSameJson } from "../../../kernel/canonical-json.ts";
import type { World } from "../../../kernel/world.ts";
import { isOpen, volumeJobs } from "../../job/state.ts";
import { catalogOf } from "../state.ts";
import { resolveBackupPolicy } from "../target.ts";
import { explainUnfit, findHoldOn, listOpenSetJobs } from "./jobs.ts";
import { listMembers, scopeOfVolume, type Member } from "./scope.ts";

export type DueBackup = { readonly kind: "set"; readonly members: readonly Member[] } | { readonly kind: "alone" | "waits" };

/** How long a volume's due time waits for the jobs of the other volumes. */
const patienceMs = 3_600_000;

export function planDueBackup(world: World, volume: string, dueAt: number, now: number): DueBackup {
  const members = listMembersWithSameSchedule(world, volume);
  if (!members.some((member) => member.volume === volume)) return { kind: "alone" };
  if (findHoldOn(world, [{ volume }]) !== undefined) return { kind: "waits" };

  const isPastDueTime = (member: Member): boolean => (catalogOf(world, member.volume).next.backup?.at ?? dueAt) > dueAt;
  if (members.some(isPastDueTime) || explainUnfit(world, members) !== null) return { kind: "alone" };

  const isBusy = listOpenSetJobs(world, members).length > 0 || members.some((member) => hasOpenScheduledBackup(world, member));
  if (isBusy) return { kind: now < dueAt + patienceMs ? "waits" : "alone" };
  if (findHoldOn(world, members) !== undefined) return { kind: "alone" };
  return { kind: "set", members };
}

function listMembersWithSameSchedule(world: World, volume: string): readonly Member[] {
  const scope = scopeOfVolume(world, volume);
  if (scope === undefined) return [];
  const { schedule } = resolveBackupPolicy(world, volume);
  const { members } = listMembers(world, { application: scope.application });
  return members.filter((member) => isSameJson(resolveBackupPolicy(world, member.volume).schedule, schedule));
}

/** A job that a person has requested has no `dueAt`. */
const hasOpenScheduledBackup = (world: World, { volume }: Member): boolean =>
  world.by(volumeJobs, "volume", volume).some(({ row }) => isOpen(row) && row.dueAt !== null && row.task.kind === "backup");
