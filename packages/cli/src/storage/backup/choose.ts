/** The backup or the snapshot that a command means. Without `--backup` and `--at`, the backup is the newest. */
import { shownBackupId, explainNoNewest, findNewest } from "@aether/core/internal/storage/backup/newest";
import { explainGap, formatGap } from "@aether/core/internal/storage/backup/point-in-time/plan-text";
import type { ReplayPlan, TimePlan } from "@aether/core/internal/storage/backup/point-in-time/shapes";
import type { Backup, Outcome } from "@aether/core/internal/storage/job/shapes";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { parseMoment } from "../../base/terminal/moment.ts";
import { listBackups } from "./api.ts";
import type { Subject } from "./subject.ts";

export interface Selector {
  /** The id of `--backup`. */
  readonly named: string | undefined;
  /** The time of `--at`, or Infinity. */
  readonly until: number;
}

/** The backups of one volume, or those of a whole machine. */
export interface Series {
  /** The volume whose jobs read the repository. */
  readonly volume: string;
  /** What the backups were made of. */
  readonly from: string;
  /** The same, for people. */
  readonly owner: string;
  /** Those that the cluster knows, oldest first. */
  readonly known: readonly Backup[];
  readonly listCommand: string;
}

/** A job names one backup, so that a later one cannot take the place of the one that was confirmed. */
export interface BackupChoice extends Pick<Series, "volume" | "from"> {
  readonly backup: string;
  /** The id that people see. */
  readonly shownId: string;
  readonly what: string;
  /** Of a known backup of the volume itself. */
  readonly at?: number | undefined;
  /** For the guest's files in a machine's backup: the disk that holds them. */
  readonly disk?: string;
}

const timeHint = "for example: --at '2026-11-21 12:00:07', which is UTC, --at '2026-11-21 13:00:07+01:00', or --at '90s ago'";

export function parseSelector(subject: Subject): Selector {
  const { call } = subject;
  const named = parseBackupId(subject);
  const at = call.text("at");
  if (named !== undefined && at !== undefined)
    throw usage("--backup and --at do not go together", `see: aether ${call.command.path.join(" ")} --help`);
  const until = at === undefined ? Infinity : parseMoment(at, Date.now());
  if (until === null) throw usage(`${JSON.stringify(at)} is no time`, timeHint);
  return { named, until };
}

/** The time of `--at` for a database. A whole second means its start, so that a mistake in the second that a person names is undone. */
export function parseSecond(subject: Subject): number | undefined {
  if (parseSelector(subject).until === Infinity) return undefined;
  return Math.max(0, parseMoment(subject.call.text("at") ?? "", Date.now(), "start") ?? 0);
}

/** The replay that the plan offers. Without one, a backup is to be chosen. `hasBackup`: there is one up to the time of `--at`. */
export function takeReplay(
  { call, shell, noun, name }: Subject,
  plan: TimePlan | undefined,
  hasBackup: boolean,
): ReplayPlan | undefined {
  if (plan?.kind !== "gap") return plan;
  const lacksZone = /^\d{4}-[\d-]+([ T][\d:.]+)?$/.test(call.text("at")?.trim() ?? "");
  const zoneAdvice = lacksZone && plan.before === null ? "a time without a zone is UTC; add yours, such as +01:00" : undefined;
  if (plan.instead === undefined && !hasBackup) {
    const hint = zoneAdvice ?? `choose a later time; see: aether ${noun} backup list ${name}`;
    throw new Failure(exit.notFound, `no backup is that old, and ${explainGap(plan)}`, hint);
  }
  shell.err(formatGap(plan) + (zoneAdvice === undefined ? "" : `note: ${zoneAdvice}\n`));
  return plan.instead;
}

export function parseBackupId({ call, noun, name }: Subject): string | undefined {
  const named = call.text("backup")?.toLowerCase();
  if (named === undefined || /^[0-9a-f]{8,64}$/.test(named)) return named;
  throw usage(`${JSON.stringify(named.slice(0, 70))} is no id of a backup`, `see: aether ${noun} backup list ${name}`);
}

/** `listed` is there if a node had to read the repository. */
export async function findBackup(
  subject: Subject,
  series: Series,
  selector: Selector,
): Promise<{ readonly backup: Backup | undefined; readonly listed?: Outcome }> {
  const backup = pickBackup(series, series.known, selector);
  if (backup !== undefined) return { backup };
  const listed = await readSeries(subject, series);
  return { backup: pickBackup(series, listed.backups, selector), listed };
}

/** Has a node read the repository. The cluster's line of a backup stands for the node's, because only it says that a dump has failed. */
export async function readSeries(subject: Subject, { volume, from, known }: Series) {
  const outcome = await listBackups(subject, volume, from);
  const { backups = [], others = [], foreign = [] } = outcome;
  return { others, foreign, backups: backups.map((backup) => known.find(({ id }) => id === backup.id) ?? backup) };
}

export function pickBackup(
  { owner, listCommand }: Series,
  backups: readonly Backup[],
  { named, until }: Selector,
): Backup | undefined {
  if (named !== undefined) return backups.findLast((backup) => shownBackupId(backup) === named || named.startsWith(backup.id));
  if (until !== Infinity) return backups.findLast(({ at, isIncomplete }) => at <= until && isIncomplete !== true);
  const newest = findNewest(backups);
  if (newest !== undefined || backups.length === 0) return newest;
  throw new Failure(exit.rejected, explainNoNewest(owner, backups), `name one with --backup; see: ${listCommand}`, "conflict");
}

/** `what` is such as "whole backup of shop". */
export function noBackup(what: string, { named, until }: Selector, hint: string): Failure {
  const age = until === Infinity ? "" : " that old";
  return new Failure(exit.notFound, `the repository has no ${what}${named === undefined ? age : ` with the id ${named}`}`, hint);
}

export function requireSnapshot<Named extends { readonly name: string }>(
  { noun, name }: Subject,
  snapshots: readonly Named[],
  wanted: string,
): Named {
  const found = snapshots.find((each) => each.name === wanted);
  if (found !== undefined) return found;
  throw new Failure(exit.notFound, `${name} has no snapshot ${wanted}`, `see: aether ${noun} snapshot list ${name}`);
}
