/** Jobs that need only the repository: listing, verifying and the rules of retention. */
import {
  allDisksOf,
  backupsListedMax,
  isAllDisks,
  othersMax,
  recentBackups,
  volumeIdPattern,
} from "@aether/core/internal/storage/job/limits";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { isAfterRestore, listSpentBackups } from "./after-restore.ts";
import { hostOf, type Job } from "./job.ts";
import { machineOf, volumesOf } from "./machine-tags.ts";
import { applicationOf, backupsFor, claimBackups, isRemovable, listMissedSets, type Claimed } from "./ownership.ts";
import { consistencyOf, setLabelOf, type Stored } from "./restic-output.ts";
import { lacksRepository, type Restic } from "./restic.ts";
import { listSpentNotes, markLeftBehind } from "./restore-notes.ts";

export async function list(job: Job, from: string): Promise<void> {
  const { tenant } = job.order;
  job.say({ step: "reading the repository" });
  const found = await listOrNull(await job.restic());
  // Only a cluster that names owners knows this field.
  if (found === null && job.order.owner !== undefined) job.outcome.isRepositoryMissing = true;
  const all = found ?? [];
  const claimed = claimBackups(job.order, all, from);
  job.outcome.backups = listed(markLeftBehind(job.order, all, backupsFor(job.order, all, from), from));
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

/** `isUpkeep` also applies the retention rules. Backups are removed only after the check has passed, and only those of this cluster. */
export async function verify(job: Job, isUpkeep: boolean): Promise<void> {
  const { volume, vm, tenant, policy } = job.order;
  const restic = await job.restic();
  const percent = isUpkeep ? policy.verifyPercent : 100;
  const own = ["--host", hostOf(vm?.instance ?? volume, tenant)];
  const from = vm === undefined ? volume : allDisksOf(vm.instance);
  job.say({ step: `verifying, with ${percent}% of the data` });
  await restic.run(["check", ...(percent === 0 ? [] : [percent === 100 ? "--read-data" : `--read-data-subset=${percent}%`])]);
  job.outcome.verifiedPercent = percent;
  const rules = Object.entries(policy.keep).flatMap(([rule, count]) => [`--keep-${rule}`, String(count)]);
  if (isUpkeep && rules.length > 0) {
    job.say({ step: "removing old backups" });
    const stored = await restic.list(...own);
    const scope = retentionScope(job.order, stored, from);
    const recent = recentBackupsRule(job.order, stored);
    if (scope !== null) await restic.run(["forget", ...own, ...scope, "--group-by", "host", ...rules, ...recent, "--prune"]);
  }
  const found = await restic.list();
  const all = isUpkeep && rules.length > 0 ? await forgetSpent(job.order, restic, found, from) : found;
  job.outcome.backups = listed(markLeftBehind(job.order, all, backupsFor(job.order, all, from), from));
}

/** Forgets what restores have added and nothing needs any more, and resolves with the rest. The next upkeep prunes the data. */
async function forgetSpent(order: JobOrder, restic: Restic, all: readonly Stored[], from: string): Promise<readonly Stored[]> {
  const backups = backupsFor(order, all, from);
  const removable = backups.filter((each) => each.tags.get("cluster") === order.cluster && isRemovable(order, each));
  const spent = [...listSpentBackups(order, removable), ...listSpentNotes(order, all, backups.at(-1))].map(({ id }) => id);
  if (spent.length > 0) await restic.run(["forget", ...spent]);
  return all.filter(({ id }) => !spent.includes(id));
}

/**
 * The rule `keep_daily` keeps only the last backup of a day. So a backup "to be safe" after a mistake would remove the night's good one,
 * and a backup after a release would remove the one from before it. Unless the policy has its own `keep_last`, recent backups stay.
 */
function recentBackupsRule({ policy, at }: JobOrder, stored: readonly Stored[]): readonly string[] {
  const recent = stored.filter((backup) => backup.at > at - recentBackups.withinMs && backup.at <= at);
  if (policy.keep.last !== undefined || recent.length === 0) return [];
  return ["--keep-last", String(Math.min(recent.length, recentBackups.countMax))];
}

/**
 * The options of `restic forget` that say which backups the rules apply to, or null for none. The rules go by dates, so a backup that is
 * dated in the future would count as the newest for ever, and push out good ones. It is left out, and stays. The last backup that a job
 * has reported stays too, whatever its date, and whatever a failed job has left after it. So do the sets that the leader names.
 * The backups of the id's earlier holders are left out too, and so are those that have ended restores.
 */
function retentionScope(order: JobOrder, stored: readonly Stored[], from: string): readonly string[] | null {
  const { cluster, at, lastBackup, keptSets = [] } = order;
  const ours = stored.filter(({ tags }) => tags.get("cluster") === cluster);
  const jobTagsOf = (backups: readonly Stored[]) =>
    backups.flatMap(({ tags }) => (tags.has("job") ? `job=${tags.get("job")}` : []));
  const last = ours.filter(({ id }) => lastBackup !== undefined && id.startsWith(lastBackup));
  const protection = [...jobTagsOf(last), ...keptSets.map((id) => `set=${id}`)].flatMap((tag) => ["--keep-tag", tag]);
  const removable = claimBackups(order, ours, from).filter(
    (backup) => backup.at <= at && isRemovable(order, backup) && !isAfterRestore(backup),
  );
  if (removable.length === ours.length) return ["--tag", `cluster=${cluster}`, ...protection];
  const removableIds = new Set(removable.map(({ id }) => id));
  const spared = new Set(jobTagsOf(ours.filter(({ id }) => !removableIds.has(id))));
  // restic selects by tags alone. A backup is selected if it has all the tags of any one option.
  const selection = jobTagsOf(ours).flatMap((tag) => (spared.has(tag) ? [] : ["--tag", `cluster=${cluster},${tag}`]));
  return selection.length === 0 ? null : [...selection, ...protection];
}

export const listIfThere = async (restic: Restic, ...filter: readonly string[]): Promise<readonly Stored[]> =>
  (await listOrNull(restic, ...filter)) ?? [];

const listOrNull = (restic: Restic, ...filter: readonly string[]): Promise<readonly Stored[] | null> =>
  restic.list(...filter).catch((error: unknown) => {
    if (lacksRepository(error)) return null;
    throw error;
  });

export const listed = (stored: readonly Claimed[]) =>
  stored.slice(-backupsListedMax).map((each) => {
    const machine = machineOf(each);
    const { set } = setLabelOf(each);
    const labels = {
      ...(set && { set: each.keptFor === undefined ? set : { ...set, application: each.keptFor } }),
      ...(machine && { machine }),
      ...(isAfterRestore(each) && { isAfterRestore: true as const }),
      ...(each.isLeftBehind && { isLeftBehind: each.isLeftBehind }),
      ...(each.ownership === "unknown" && { isOwnerUnknown: true }),
      ...(each.ownership === "foreign" && { madeFor: applicationOf(each)?.slice(0, 64).toWellFormed() ?? "" }),
    };
    return { id: each.id.slice(0, 8), at: each.at, bytes: null, consistency: consistencyOf(each), ...labels };
  });
