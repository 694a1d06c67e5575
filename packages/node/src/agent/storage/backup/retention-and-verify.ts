/** Jobs that need only the repository: listing, verifying and the rules of retention. */
import { allDisksOf, backupsListedMax, isAllDisks, othersMax, volumeIdPattern } from "@aether/core/internal/storage/job/limits";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { hostOf, type Job } from "./job.ts";
import { backupsFor, machineOf, volumesOf } from "./machine-tags.ts";
import { consistencyOf, setLabelOf, type Stored } from "./restic-output.ts";
import { lacksRepository, type Restic } from "./restic.ts";

export async function list(job: Job, from: string): Promise<void> {
  const { tenant } = job.order;
  job.say({ step: "reading the repository" });
  const all = await listIfThere(await job.restic());
  job.outcome.backups = listed(backupsFor(job.order, all, from));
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
  job.say({ step: `verifying, with ${percent}% of the data` });
  await restic.run(["check", ...(percent === 0 ? [] : [percent === 100 ? "--read-data" : `--read-data-subset=${percent}%`])]);
  job.outcome.verifiedPercent = percent;
  const rules = Object.entries(policy.keep).flatMap(([rule, count]) => [`--keep-${rule}`, String(count)]);
  if (isUpkeep && rules.length > 0) {
    job.say({ step: "removing old backups" });
    const scope = retentionScope(job.order, await restic.list(...own));
    if (scope !== null) await restic.run(["forget", ...own, ...scope, "--group-by", "host", ...rules, "--prune"]);
  }
  job.outcome.backups = listed(backupsFor(job.order, await restic.list(), vm === undefined ? volume : allDisksOf(vm.instance)));
}

/**
 * The options of `restic forget` that say which backups the rules apply to, or null for none. The rules go by dates, so a backup that is
 * dated in the future would count as the newest for ever, and push out good ones. It is left out, and stays. The last backup that a job
 * has reported stays too, whatever its date, and whatever a failed job has left after it. So do the sets that the leader names.
 */
function retentionScope(
  { cluster, at, lastBackup, keptSets = [] }: JobOrder,
  stored: readonly Stored[],
): readonly string[] | null {
  const ours = stored.filter(({ tags }) => tags.get("cluster") === cluster);
  const jobTagsOf = (backups: readonly Stored[]) =>
    backups.flatMap(({ tags }) => (tags.has("job") ? `job=${tags.get("job")}` : []));
  const last = ours.filter(({ id }) => lastBackup !== undefined && id.startsWith(lastBackup));
  const protection = [...jobTagsOf(last), ...keptSets.map((id) => `set=${id}`)].flatMap((tag) => ["--keep-tag", tag]);
  const misdated = new Set(jobTagsOf(ours.filter((backup) => backup.at > at)));
  if (ours.every((backup) => backup.at <= at)) return ["--tag", `cluster=${cluster}`, ...protection];
  // restic selects by tags alone. A backup is selected if it has all the tags of any one option.
  const selection = jobTagsOf(ours).flatMap((tag) => (misdated.has(tag) ? [] : ["--tag", `cluster=${cluster},${tag}`]));
  return selection.length === 0 ? null : [...selection, ...protection];
}

export const listIfThere = (restic: Restic, ...filter: readonly string[]): Promise<readonly Stored[]> =>
  restic.list(...filter).catch((error: unknown) => {
    if (lacksRepository(error)) return [];
    throw error;
  });

export const listed = (stored: readonly Stored[]) =>
  stored.slice(-backupsListedMax).map((each) => {
    const machine = machineOf(each);
    const labels = { ...setLabelOf(each), ...(machine && { machine }) };
    return { id: each.id.slice(0, 8), at: each.at, bytes: null, consistency: consistencyOf(each), ...labels };
  });
