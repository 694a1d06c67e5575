/** Backups and jobs in words. */
import type { SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { consistencyText } from "@aether/core/internal/storage/backup/consistency-text";
import type { CatalogShown, JobShown } from "@aether/core/internal/storage/backup/shapes";
import type { Backup, Snapshot } from "@aether/core/internal/storage/job/shapes";
import { faultKindOf } from "@aether/core/internal/storage/job/state";
import { shownVolumeName } from "@aether/core/internal/workloads/names/words";
import { shownBackupId } from "@aether/core/internal/storage/backup/newest";
import { counted } from "../../base/terminal/counted.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";

export const backupText = (backup: Backup): string =>
  `${shownBackupId(backup)} of ${momentText(backup.at)} (${holdsText(backup)})`;

export function holdsText({ consistency, madeFor, isOwnerUnknown, isAfterRestore, isLeftBehind, isIncomplete }: Backup): string {
  const facts = [consistencyText[consistency]];
  if (isIncomplete === true) facts.push("its dump has failed");
  if (isAfterRestore === true) facts.push("after a restore");
  if (isLeftBehind === true) facts.push("left behind by a restore");
  if (isOwnerUnknown === true) facts.push("owner not recorded");
  if (madeFor !== undefined) facts.push(`of ${ownerText(madeFor)}`);
  return facts.join(", ");
}

export const describeSnapshot = ({ consistency, keptUntil }: Snapshot): string =>
  keptUntil === undefined ? consistencyText[consistency] : `replaced data, until ${momentText(keptUntil)}`;

const ownerText = (madeFor: string): string =>
  madeFor === "" ? "a workload outside any application" : `the application ${printable(madeFor)}`;

/** For the backups of other applications whose volumes had the same id. */
export function foreignText(foreign: readonly Backup[] = []): string | undefined {
  const newest = foreign.at(-1);
  return (
    newest &&
    `another volume with this id has left backup ${backupText(newest)}; only --backup ${shownBackupId(newest)} restores it`
  );
}

/** In a cluster that was rebuilt from before a rename, the application's own newest backups have a name that the cluster does not know. */
export function newerForeignText(
  backups: readonly Pick<Backup, "id" | "set" | "at" | "madeFor">[],
  chosenAt: number,
  until: number,
): string {
  const newer = backups.findLast(({ at, madeFor }) => madeFor !== undefined && chosenAt < at && at <= until);
  if (newer?.madeFor === undefined) return "";
  return (
    `warning: backup ${shownBackupId(newer)} of ${momentText(newer.at)} is newer, and was made for ${ownerText(newer.madeFor)}; ` +
    `if that is this one under another name, add --backup ${shownBackupId(newer)}\n`
  );
}

/** What an open job does, or what one has come to. */
export function activityText({ state, cancelling, waiting, progress, node, outcome, backupId }: JobShown): string {
  if (outcome.fault !== undefined) return outcome.fault;
  if (state === "succeeded" && outcome.backup !== undefined) return backupId ?? outcome.backup.id;
  if (state === "succeeded") return outcome.snapshot?.name ?? "";
  if (waiting !== null) return `waits: ${waiting}`;
  if (cancelling) return "being cancelled";
  if (state === "swapping") return `${node} swaps the data`;
  if (progress === null && state === "running") return `${node} works on it`;
  if (progress === null) return state === "staged" ? "the restored data is ready to be put in place" : state;
  const { step, doneBytes = 0, totalBytes = 0 } = progress;
  const total = totalBytes > 0 ? ` of ${bytesText(totalBytes)}` : "";
  // A program's first bytes are its own files and messages, and would read as the size of the data.
  const isCounted = doneBytes > (totalBytes > 0 ? 0 : 2 ** 20);
  return `${step} on ${node}${isCounted ? `: ${bytesText(doneBytes)}${total}` : ""}`;
}

/** Of several jobs, it names the one that the others wait for. */
export function progressText(jobs: readonly JobShown[]): string {
  const open = jobs.filter(({ endedAt }) => endedAt === null);
  const slowest =
    open.find(({ state }) => state === "running") ??
    open.find(({ state }) => state === "queued") ??
    open.find(({ waiting }) => waiting?.includes("aether") === true) ??
    open.find(({ waiting }) => waiting !== null) ??
    open[0];
  if (slowest === undefined) return "";
  const name = slowest.volumeName ?? slowest.volume;
  const activity = printable(activityText(slowest));
  if (jobs.length === 1) return `${name}: ${activity}`;
  return `${jobs.length - open.length} of ${jobs.length} volumes are done; ${name}: ${activity}`;
}

const dueText = (at: number | null): string => (at === null ? "" : `; the next is due ${momentText(at)}`);

/** For `volume show`. */
export function catalogFacts(catalog: CatalogShown): Record<string, string> {
  const { repository, backups, snapshots, verified, nextBackupAt, nextSnapshotAt, jobs } = catalog;
  const last = backups.at(-1);
  return {
    repository: repository ?? "",
    backup: `${last === undefined ? "none" : backupText(last)}${dueText(nextBackupAt)}`,
    verified: verified === null ? "" : `${momentText(verified.at)}, with ${verified.percent}% of the data`,
    snapshots: `${snapshots.length === 0 ? "none" : `${snapshots.length}, the newest ${snapshots.at(-1)?.name}`}${dueText(nextSnapshotAt)}`,
    jobs: jobs.map((job) => `${job.task.kind} ${shownVolumeName(job)} (${activityText(job)})`).join(", "),
  };
}

export const warningsOf = ({ volume, fullName = volume, problems }: CatalogShown): string =>
  problems.map((problem) => `warning: ${fullName}: ${problem}\n`).join("");

/** What the deletion of the volume takes and leaves. */
export function removalText(catalog: CatalogShown | undefined): string {
  if (catalog === undefined) return "";
  const last = catalog.backups.at(-1);
  const { length } = catalog.snapshots;
  const snapshots = length === 0 ? "" : `, with its ${length === 1 ? "snapshot" : `${length} snapshots`}`;
  return `${snapshots} (${last === undefined ? "no backup of it is known" : `its backups stay, the newest of ${momentText(last.at)}`})`;
}

/** The fault itself has been printed, so no command that shows it again would help. */
export const adviseAfterFault = (jobs: readonly Pick<JobShown, "outcome">[]): string =>
  jobs.map(({ outcome }) => faultKindOf(outcome)).some((kind) => kind === "repository" || kind === "wrong-password")
    ? "check the repository: its address, its key or credentials, its permissions and its free space; then try again"
    : "remove that cause, then try again";

export const keptDataText = (name: string, { at, volumes }: NonNullable<SetsShown["undo"]>): string =>
  `the restore of ${momentText(at)} has kept the former data of ${counted(volumes.length, "volume")} for: aether app restore ${name} --undo`;
