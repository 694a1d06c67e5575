/** The moments to which an application's data can return. */
import type { SetShown, SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";

/** A backup, or a second of the databases' logs. */
export type Moment = { readonly kind: "backup"; readonly id: string } | { readonly kind: "time"; readonly at: number };

/** What a pointer at the time `at` means: a backup within `reachMs` of it, else that second if it can be restored, else the nearest backup. */
export function pickMoment(
  { backups, window = [] }: Pick<SetsShown, "backups" | "window">,
  at: number,
  reachMs: number,
): Moment | null {
  const distance = (backup: SetShown): number => Math.abs(backup.at - at);
  const [nearest] = backups.toSorted((a, b) => distance(a) - distance(b));
  const isOnBackup = nearest !== undefined && distance(nearest) <= reachMs;
  const second = Math.floor(at / 1_000) * 1_000;
  if (!isOnBackup && window.some(({ from, until }) => from <= second && second <= until)) return { kind: "time", at: second };
  return nearest === undefined ? null : { kind: "backup", id: nearest.id };
}
