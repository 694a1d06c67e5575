/**
 * restic applies the retention rules to each volume alone. So a backup of one volume, or a set that has failed, would push the volume's
 * part of a whole set out. The leader therefore applies the same rules to the whole sets, and has restic keep those too.
 */
import { dayText } from "../../../kernel/text/day-text.ts";
import type { World } from "../../../kernel/world.ts";
import type { BackupPolicy } from "../../../workloads/spec/backup.ts";
import { listKnownSets, listMembers, scopeOfVolume, type KnownSet, type Member } from "./scope.ts";

type Rules = BackupPolicy["keep"];

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

/** As `restic forget` counts, in UTC. Weeks begin on Monday, and the first of January 1970 was a Thursday. */
const periodOf: Readonly<Record<keyof Rules, (set: KnownSet) => string | number>> = {
  last: ({ id }) => id,
  hourly: ({ at }) => Math.floor(at / hourMs),
  daily: ({ at }) => Math.floor(at / dayMs),
  weekly: ({ at }) => Math.floor((at / dayMs + 3) / 7),
  monthly: ({ at }) => dayText(at).slice(0, 7),
  yearly: ({ at }) => dayText(at).slice(0, 4),
};

/** The ids of the sets whose backups of this volume must stay. Those of the application and those of its service count apart. */
export function listKeptSets(world: World, volume: string, rules: Rules): readonly string[] {
  const scope = scopeOfVolume(world, volume);
  if (scope === undefined || Object.keys(rules).length === 0) return [];
  const kept = [scope, { application: scope.application }].flatMap((each) => {
    const membership = listMembers(world, each);
    const { members, absent } = membership;
    // The parts on absent nodes are retained too.
    const whole = listKnownSets(world, { ...membership, unfilled: absent }).filter(({ missing }) => missing.length === 0);
    const own = whole.filter(({ backups }) => backups.get(volume)?.madeFor === undefined);
    // A set that has ended a restore takes no other's place.
    const counted = own.filter(({ backups }) => backups.get(volume)?.isAfterRestore !== true);
    const wanted = [...applyRules(counted, rules), ...own.slice(-1), ...listLastWithNodes(own, members, absent)];
    return wanted.filter(({ backups }) => backups.has(volume));
  });
  return [...new Set(kept.map(({ id }) => id))];
}

/**
 * Newer sets may lack the volume of a node that is away. So the last set with all volumes stays.
 * There may be none once another node has joined, so the last with all present volumes, and the last with each node's, stay too.
 */
function listLastWithNodes(
  sets: readonly KnownSet[],
  members: readonly Member[],
  absent: readonly Member[],
): readonly KnownSet[] {
  const all = [...members, ...absent];
  const ofNodes = all.filter(({ isOfNode }) => isOfNode === true);
  if (ofNodes.length === 0) return [];
  const groups = [all, members, ...ofNodes.map((member) => [member])];
  return groups.flatMap((group) => sets.findLast(({ backups }) => group.every(({ volume }) => backups.has(volume))) ?? []);
}

/** Each rule keeps the last set of so many periods that have one. `sets` are oldest first. */
export function applyRules(sets: readonly KnownSet[], rules: Rules): readonly KnownSet[] {
  return Object.entries(periodOf).flatMap(([rule, period]) => {
    const count = rules[rule as keyof Rules];
    const lastOfEachPeriod = [...new Map(sets.map((set) => [period(set), set])).values()];
    return count === undefined ? [] : lastOfEachPeriod.slice(-count);
  });
}
