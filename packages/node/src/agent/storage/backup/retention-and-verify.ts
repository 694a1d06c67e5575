/** Jobs that need only the repository: listing, verifying and the rules of retention. */
import {
  allDisksOf,
  backupsListedMax,
  isAllDisks,
  jobRepositoriesMax,
  othersMax,
  volumeIdPattern,
} from "@aether/core/internal/storage/job/limits";
import { listUnkept, withRecentBackups } from "@aether/core/internal/storage/backup/keep-rules";
import { repositoryOf } from "@aether/core/internal/storage/job/repository-names";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { isAfterRestore, listSpentBackups } from "./after-restore.ts";
import { captureTimeOf } from "./capture-time.ts";
import { databaseOf } from "./database-tags.ts";
import { hostOf, type Job } from "./job.ts";
import { machineOf, volumesOf } from "./machine-tags.ts";
import { applicationOf, backupsFor, claimBackups, isRemovable, listMissedSets, type Claimed } from "./ownership.ts";
import { consistencyOf, setLabelOf, sizeOf, type Stored } from "./restic-output.ts";
import { listSpentNotes, markLeftBehind } from "./restore-notes.ts";
import { listLoneParts, partsOf } from "./two-parts.ts";

export async function list(job: Job, from: string): Promise<void> {
  const { tenant, storage } = job.order;
  job.reportProgress({ step: "reading the repository" });
  const { all, found, unreadable } = await job.repositories.list();
  if (storage !== undefined) job.outcome.repositories = found.slice(0, jobRepositoriesMax);
  if (unreadable.length > 0) job.outcome.unreadableRepositories = unreadable.slice(0, jobRepositoriesMax);
  // An application that has never had a backup has no repository, although the storage is there.
  const isMissing = found.length === 0 && !(storage?.witness !== undefined && (await job.repositories.exists(storage.witness)));
  // Only a cluster that names owners knows this field.
  if (isMissing && job.order.owner !== undefined) job.outcome.isRepositoryMissing = true;
  const claimed = claimBackups(job.order, all, from);
  await reportBackups(job, all, from);
  if (job.order.owner !== undefined) {
    job.outcome.foreign = listed(claimed.filter(({ ownership }) => ownership === "foreign"));
    const missedSets = listMissedSets(job.order, all, from);
    if (missedSets.length > 0) job.outcome.missedSets = missedSets;
  }
  // Whoever asks for a machine is told of the other machines, and whoever asks for a volume of the other volumes.
  const volumes = all.flatMap((stored) => volumesOf(stored, tenant)).filter((volume) => isAllDisks(volume) === isAllDisks(from));
  job.outcome.others = [...new Set(volumes)]
    .filter((volume) => volume !== from && volumeIdPattern.test(volume))
    .slice(0, othersMax);
}

/**
 * `isUpkeep` also applies the retention rules. Backups are removed only after the check has passed, and only those of this cluster. The
 * order says which checks and prunes other jobs of the round take over.
 */
export async function verify(job: Job, isUpkeep: boolean): Promise<void> {
  const { volume, vm, tenant, policy, round } = job.order;
  const { names } = job.repositories;
  const percent = isUpkeep ? policy.verifyPercent : 100;
  const from = vm === undefined ? volume : allDisksOf(vm.instance);
  // A list gives up within a minute if the store does not answer, and a check only after ten.
  job.reportProgress({ step: "reading the repository" });
  const before = await job.repositories.list();
  let { all } = before;

  job.reportProgress({ step: `verifying, with ${percent}% of the data` });
  for (const name of names) if (!round?.checked.includes(name)) await runIn(job, name, ["check", ...readingOptions(percent)]);
  const neededBases = await tendLogs(job, backupsFor(job.order, all, from), percent, isUpkeep);
  job.outcome.verifiedPercent = percent;

  const removes = isUpkeep && Object.keys(policy.keep).length > 0;
  if (isUpkeep) await forgetLoneParts(job, before.snapshots);
  if (removes) {
    await applyRetention(job, all, hostOf(vm?.instance ?? volume, tenant), from, neededBases);
    const after = await job.repositories.list();
    await forgetLoneParts(job, after.snapshots);
    all = await forgetSpent(job, after.all, from, neededBases);
  }
  // The catalog loses the forgotten backups also if a prune fails.
  await reportBackups(job, all, from);
  if (removes) await prune(job);
}

const hasBaseBackup = (backups: readonly Stored[]): boolean => backups.some((backup) => databaseOf(backup) !== undefined);

async function reportBackups(job: Job, all: readonly Stored[], from: string): Promise<void> {
  const own = backupsFor(job.order, all, from);
  job.outcome.backups = listed(markLeftBehind(job.order, all, own, from));
  if (!hasBaseBackup(own)) return;
  const { listLogs, listSpans } = await import("../database/log/volume-logs.ts");
  job.outcome.spans = listSpans(await listLogs(job, own));
}

/** Resolves with the ids of the base backups that a database's window needs. */
async function tendLogs(job: Job, own: readonly Claimed[], percent: number, isUpkeep: boolean): Promise<ReadonlySet<string>> {
  if (!hasBaseBackup(own)) return new Set();
  const { listLogs } = await import("../database/log/volume-logs.ts");
  const { expireLogs, verifyLogs } = await import("../database/log/upkeep.ts");
  const logs = await listLogs(job, own);
  await verifyLogs(job, logs, percent);
  return new Set(isUpkeep ? (await expireLogs(job, logs)).map(({ id }) => id) : []);
}

function readingOptions(percent: number): readonly string[] {
  if (percent === 0) return [];
  return [percent === 100 ? "--read-data" : `--read-data-subset=${percent}%`];
}

async function prune(job: Job): Promise<void> {
  job.reportProgress({ step: "freeing the space of old backups" });
  for (const name of job.repositories.names) if (!job.order.round?.prunedLater.includes(name)) await runIn(job, name, ["prune"]);
}

async function runIn(job: Job, repository: string, words: readonly string[]): Promise<void> {
  await (await job.repositories.open(job.signal, repository)).run(words);
}

/**
 * restic applies the rules in the repository of the last backup. In an earlier repository it would keep the last backups for ever, because
 * it does not see those that have followed. So the same rules are applied to the whole series, and name what goes there.
 */
async function applyRetention(
  job: Job,
  all: readonly Stored[],
  host: string,
  from: string,
  neededBases: ReadonlySet<string>,
): Promise<void> {
  const { order, repositories } = job;
  const { policy, at, cluster, lastBackup, keptSets = [] } = order;
  const isInFirst = (backup: Stored): boolean => repositoryOf(backup) === repositories.names[0];
  job.reportProgress({ step: "removing old backups" });
  const series = all.filter((backup) => backup.host === host);
  const removable = claimBackups(
    order,
    series.filter(({ tags }) => tags.get("cluster") === cluster),
    from,
  ).filter((backup) => backup.at <= at && isRemovable(order, backup) && !isAfterRestore(backup));

  const scope = retentionScope(order, series.filter(isInFirst), removable.filter(isInFirst), neededBases);
  const rules = Object.entries(withRecentBackups(policy.keep, series.filter(isInFirst), at));
  const options = rules.flatMap(([rule, count]) => [`--keep-${rule}`, String(count)]);
  if (scope !== null) await (await job.restic()).run(["forget", "--host", host, ...scope, "--group-by", "host", ...options]);

  const isProtected = ({ id, tags }: Stored): boolean =>
    id.slice(0, 8) === lastBackup || neededBases.has(id) || keptSets.includes(tags.get("set") ?? "");
  const due = listUnkept(removable, policy.keep, at).filter((backup) => !isInFirst(backup) && !isProtected(backup));
  await forget(job, due);
}

/** Forgets what restores have added and nothing needs any more, and resolves with the rest. */
async function forgetSpent(
  job: Job,
  all: readonly Stored[],
  from: string,
  neededBases: ReadonlySet<string>,
): Promise<readonly Stored[]> {
  const { order } = job;
  const backups = backupsFor(order, all, from);
  const removable = backups.filter((each) => each.tags.get("cluster") === order.cluster && isRemovable(order, each));
  const spent = [
    ...listSpentBackups(order, removable).filter(({ id }) => !neededBases.has(id)),
    ...listSpentNotes(order, all, backups.at(-1)),
  ];
  await forget(job, spent);
  return all.filter(({ id }) => !spent.some((each) => each.id === id));
}

/**
 * restic's rules would count the first part that a failed job has left, and they remove only the first part of a backup. `known` may lack the
 * newest snapshots of other volumes, so it only tells whether to look.
 */
async function forgetLoneParts(job: Job, known: readonly Stored[]): Promise<void> {
  const { volume, vm, tenant, cluster } = job.order;
  const isOwn = ({ tags }: Stored): boolean => tags.get("cluster") === cluster;
  const listLone = (snapshots: readonly Stored[]) => listLoneParts(snapshots.filter(isOwn), hostOf(volume, tenant));
  if (vm !== undefined || listLone(known).length === 0) return;
  const restic = await job.restic();
  const snapshots = await restic.listSnapshots();
  const lone = listLone(snapshots);
  if (lone.length === 0) return;
  // restic passes over a snapshot that it cannot read. Its other part then looks lone, and to forget that would lose a whole backup.
  const read = new Set(snapshots.map(({ id }) => id));
  const hasReadAll = (await restic.listSnapshotIds()).every((id) => read.has(id));
  if (hasReadAll) await restic.run(["forget", ...lone.map(({ id }) => id)]);
}

async function forget(job: Job, backups: readonly Stored[]): Promise<void> {
  for (const [name, group] of Map.groupBy(backups, repositoryOf)) await runIn(job, name, ["forget", ...group.flatMap(partsOf)]);
}

/**
 * The options of `restic forget` that say which backups the rules apply to, or null for none. The rules go by dates, so a backup that is
 * dated in the future would count as the newest for ever, and push out good ones. It is left out, and stays. The last backup that a job
 * has reported stays too, whatever its date, and whatever a failed job has left after it. So do the sets that the leader names,
 * and the base backups that a database's window needs.
 * The backups of the id's earlier holders are left out too, and so are those that have ended restores.
 */
function retentionScope(
  order: JobOrder,
  stored: readonly Stored[],
  removable: readonly Stored[],
  neededBases: ReadonlySet<string>,
): readonly string[] | null {
  const { cluster, lastBackup, keptSets = [] } = order;
  const ours = stored.filter(({ tags }) => tags.get("cluster") === cluster);
  const jobTagsOf = (backups: readonly Stored[]) =>
    backups.flatMap(({ tags }) => (tags.has("job") ? `job=${tags.get("job")}` : []));
  const kept = ours.filter(({ id }) => neededBases.has(id) || (lastBackup !== undefined && id.startsWith(lastBackup)));
  const protection = [...jobTagsOf(kept), ...keptSets.map((id) => `set=${id}`)].flatMap((tag) => ["--keep-tag", tag]);
  if (removable.length === ours.length) return ["--tag", `cluster=${cluster}`, ...protection];
  const removableIds = new Set(removable.map(({ id }) => id));
  const spared = new Set(jobTagsOf(ours.filter(({ id }) => !removableIds.has(id))));
  // restic selects by tags alone. A backup is selected if it has all the tags of any one option.
  const selection = jobTagsOf(ours).flatMap((tag) => (spared.has(tag) ? [] : ["--tag", `cluster=${cluster},${tag}`]));
  return selection.length === 0 ? null : [...selection, ...protection];
}

export const listed = (stored: readonly Claimed[]) =>
  stored.slice(-backupsListedMax).map((each) => {
    const machine = machineOf(each);
    const { set } = setLabelOf(each);
    const listedBytes = sizeOf(each);
    const database = databaseOf(each);
    const capturedAt = captureTimeOf(each);
    const labels = {
      ...(capturedAt !== undefined && { capturedAt }),
      ...(listedBytes !== undefined && { listedBytes }),
      ...(set && { set: each.keptFor === undefined ? set : { ...set, application: each.keptFor } }),
      ...(machine && { machine }),
      ...(database && { database }),
      ...(each.repository !== undefined && { repository: each.repository }),
      ...(isAfterRestore(each) && { isAfterRestore: true as const }),
      ...(each.isLeftBehind && { isLeftBehind: each.isLeftBehind }),
      ...(each.ownership === "unknown" && { isOwnerUnknown: true }),
      ...(each.ownership === "foreign" && { madeFor: applicationOf(each)?.slice(0, 64).toWellFormed() ?? "" }),
    };
    return { id: each.id.slice(0, 8), at: each.at, bytes: null, consistency: consistencyOf(each), ...labels };
  });
