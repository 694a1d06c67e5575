/** The volumes of an application that have the same schedule are backed up as one set. */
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

/** How the volume is backed up for the due time `dueAt`. Where no set can be made, a backup of the volume alone is better than none. */
export function planDueBackup(world: World, volume: string, dueAt: number, now: number): DueBackup {
  const scope = scopeOfVolume(world, volume);
  if (scope === undefined) return { kind: "alone" };
  const { schedule } = resolveBackupPolicy(world, volume);
  const members = listMembers(world, { application: scope.application }).members.filter((member) =>
    isSameJson(resolveBackupPolicy(world, member.volume).schedule, schedule),
  );
  if (members.every((member) => member.volume !== volume)) return { kind: "alone" };
  // A restore that has failed part-way has left data that is not worth a place among the kept backups.
  if (findHoldOn(world, [{ volume }]) !== undefined) return { kind: "waits" };
  const hasGoneAhead = members.some((member) => (catalogOf(world, member.volume).next.backup?.at ?? dueAt) > dueAt);
  if (hasGoneAhead || explainUnfit(world, members) !== null) return { kind: "alone" };

  const hasScheduledJob = (member: Member): boolean =>
    world
      .by(volumeJobs, "volume", member.volume)
      .some(({ row }) => isOpen(row) && row.dueAt !== null && row.task.kind === "backup");
  const isBusy = listOpenSetJobs(world, members).length > 0 || members.some(hasScheduledJob);
  if (isBusy) return { kind: now < dueAt + patienceMs ? "waits" : "alone" };
  // The services that such a restore has not touched run on, and must not go without backups until a person comes.
  return findHoldOn(world, members) === undefined ? { kind: "set", members } : { kind: "alone" };
}
