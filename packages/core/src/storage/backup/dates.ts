/**
 * Backups whose dates are wrong. A backup may have the date of a node's clock, and anybody can write into a repository. Every
 * reader takes the last of a list for the newest, so the order of the list is what keeps a restore from the wrong one.
 */
import { dayText } from "../../kernel/text/day-text.ts";
import type { World } from "../../kernel/world.ts";
import type { Backup } from "../job/shapes.ts";
import { shownBackupId } from "./newest.ts";
import { catalogOf, catalogs, isMadeHere } from "./state.ts";

/** Another cluster's clock, or a node's, may be this far ahead without being wrong. */
const toleranceMs = 600_000;

/**
 * Sorts what a node has listed, oldest first. A backup that the catalog saw being made has the cluster's date, and stays before those that
 * were made after it, also if the cluster's time has been set back since. Of any other that is dated in the future the age is unknown, so
 * it counts as the oldest.
 */
export function inOrderOfAge(listed: readonly Backup[], known: readonly Backup[], now: number): readonly Backup[] {
  const madeAt = new Map<string, number>();
  let latest = now;
  for (const { id, at } of known.filter(isMadeHere).toReversed()) {
    latest = Math.min(at, latest - 1);
    madeAt.set(id, latest);
  }
  const rankOf = ({ id, at }: Backup): number => madeAt.get(id) ?? (at > now + toleranceMs ? -1 : at);
  return listed.toSorted((a, b) => rankOf(a) - rankOf(b));
}

/** Those whose date was in the future when the catalog last changed. */
export function listMisdated(world: World, volume: string): readonly Backup[] {
  const changedAt = world.get(catalogs, volume)?.at ?? 0;
  return catalogOf(world, volume).backups.filter(({ at }) => at > changedAt + toleranceMs);
}

export function explainMisdated(world: World, volume: string): readonly string[] {
  const [first, ...others] = listMisdated(world, volume);
  if (first === undefined) return [];
  const id = shownBackupId(first);
  const which = others.length === 0 ? `backup ${id} is` : `backup ${id} and ${others.length} more are`;
  const day = dayText(first.at);
  return [`its ${which} dated in the future (${day}), and kept until you remove it: restic forget ${first.id}`];
}
