/**
 * A replayed log may change the password, and the cluster cannot always tell to which: not for a copy, not after a rebuild, and not for a time
 * in the middle of a change. So after such a restore the logins get the values that their secrets have then.
 */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { workloadsOfVolume } from "../../workloads/placement/volume-users.ts";
import { secrets } from "../../workloads/secret/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { catalogOf, isMadeHere } from "../backup/state.ts";
import { volumeJobs, type VolumeJobRow } from "../job/state.ts";
import { PasswordChangeBegun } from "./events.ts";
import { outcomeKeptMs, passwordChanges } from "./state.ts";
import { findTarget, serviceIdOf } from "./target.ts";

export function listServicesAfterReplay(world: World, volume: string, now: number): readonly string[] {
  if (findReplay(world, volume, now) === undefined) return [];
  return [
    ...new Set(
      workloadsOfVolume(world, volume)
        .flatMap((id) => world.get(workloads, id) ?? [])
        .map(serviceIdOf),
    ),
  ];
}

export function planAfterReplay(world: World, id: string, now: number): readonly DomainEvent[] {
  const target = findTarget(world, { name: "" }, id);
  if ("rejected" in target) return [];
  const replay = findReplay(world, target.volume, now);
  if (replay === undefined || (replay.endedAt ?? 0) <= (world.get(passwordChanges, id)?.row.begun.at ?? 0)) return [];
  // A secret that has never changed may be outdated on purpose, by a password that somebody has set inside the database alone.
  const mayDiffer = (path: string): boolean => {
    const changes = world.get(secrets, path)?.row.changes ?? [];
    // Whoever has set the secret since the restore has said what the password is.
    if ((changes[0]?.at ?? 0) > (replay.endedAt ?? 0)) return false;
    return (
      changes.length > 1 || isOfOtherCluster(world, replay) || replay.outcome.secrets?.some((each) => each.path === path) === true
    );
  };
  const logins = target.logins.flatMap(({ passwordVariable: variable, secret }) =>
    secret !== undefined && mayDiffer(secret) ? { variable, secret } : [],
  );
  return logins.length === 0
    ? []
    : [PasswordChangeBegun.of(id, { volume: target.volume, logins, staged: [], node: target.node })];
}

/** Whether another cluster has made the base backup. This one may have its secrets from a time before that cluster's last change. */
function isOfOtherCluster(world: World, { task }: VolumeJobRow): boolean {
  if (task.kind !== "restore") return false;
  return catalogOf(world, task.from).backups.some((backup) => task.backup.startsWith(backup.id) && !isMadeHere(backup));
}

/** The volume's last one. It counts no longer than the row that tells of its change is kept. */
function findReplay(world: World, volume: string, now: number): VolumeJobRow | undefined {
  const jobs = world.by(volumeJobs, "volume", volume).map(({ row }) => row);
  const replays = jobs.filter(({ task, state }) => task.kind === "restore" && task.replay !== undefined && state === "succeeded");
  const [last] = replays.toSorted((a, b) => b.requested.index - a.requested.index);
  return last !== undefined && now < (last.endedAt ?? 0) + outcomeKeptMs ? last : undefined;
}
