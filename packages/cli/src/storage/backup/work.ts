/** Follows the jobs of a command to their end, and prints the result. */
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { clientOf } from "../../base/context/api.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { humanDuration } from "../../base/terminal/table.ts";
import { findFailure, followSets } from "./api.ts";
import type { Subject, Work } from "./subject.ts";

/** Gives the jobs once all have succeeded, and undefined with `--detach`. `what` is a noun, such as "backup". */
export async function carryOut(subject: Subject, what: string, work: Work): Promise<readonly JobShown[] | undefined> {
  const { api, call, shell, name } = subject;
  const title = `the ${what} of ${name}`;
  const [first, ...others] = work.jobs;
  if (call.switched("detach") && first !== undefined) {
    const more = others.length === 0 ? "" : ` and ${others.length} more`;
    const json = work.requested ?? (await clientOf(api).volumeBackups.job(first));
    printResult(call, shell, json, `${title} is requested, as job ${first}${more}; see: aether volume job list`);
    return undefined;
  }

  const jobs = await followSets(subject, work.jobs);
  const failure = findFailure(title, jobs);
  if (failure !== undefined) throw (await work.explain?.(jobs, failure)) ?? failure;
  const pausedMs = Math.max(0, ...jobs.map(({ outcome }) => outcome.pausedMs ?? 0));
  if (pausedMs > 0) shell.err(`the writers were frozen for ${humanDuration(pausedMs)}\n`);
  for (const { volume, volumeName = volume, outcome } of jobs)
    if (outcome.databaseObstacle !== undefined)
      shell.err(`note: the database in ${volumeName} was backed up as plain files: ${printable(outcome.databaseObstacle)}\n`);
  const result = await work.describe?.(jobs);
  if (result !== undefined) printResult(call, shell, result.json, result.words);
  shell.err(result?.notes ?? "");
  return jobs;
}

/** The work of one job, which is also the command's JSON. */
export const oneJob = (id: string, describe: (job: JobShown) => string): Work => ({
  jobs: [id],
  describe: ([job]) => job && { json: job, words: describe(job) },
});

/** The work of several jobs. The JSON has `fields` and `jobs`, which with `--detach` are only their ids. */
export const manyJobs = (ids: readonly string[], fields: object, words: string): Work => ({
  jobs: ids,
  requested: { ...fields, jobs: ids },
  describe: (jobs) => ({ json: { ...fields, jobs }, words }),
});
