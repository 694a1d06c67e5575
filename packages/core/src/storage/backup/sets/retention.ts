/**
 * restic applies the retention rules to each volume alone. So a backup of one volume, or a set that has failed, would push the volume's
 * part of a whole set out. The leader therefore applies the same rules to the whole sets, and has restic keep those too.
 */
import type { World } from "../../../kernel/world.ts";
import type { BackupPolicy } from "../../../workloads/spec/backup.ts";
import { applyRules } from "../keep-rules.ts";
import { listKnownSets, listMembers, scopeOfVolume, type KnownSet, type Member } from "./scope.ts";

type Rules = BackupPolicy["keep"];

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
