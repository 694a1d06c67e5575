/** Requests jobs on volumes, follows them, and reads catalogs: the cluster's list of a volume's backups and snapshots. */
import { setTimeout as sleep } from "node:timers/promises";
import type { LossConsent } from "@aether/core/internal/storage/backup/restore-consent";
import type { CatalogShown, JobShown, Undo } from "@aether/core/internal/storage/backup/shapes";
import { anyVolumeIdPattern, snapshotNamePattern } from "@aether/core/internal/storage/job/limits";
import type { JobTask, Outcome } from "@aether/core/internal/storage/job/shapes";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Context } from "../../base/context/contexts.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor, type Probed, type Waiting } from "../../base/terminal/wait.ts";
import { activityText } from "./text.ts";
import { withConnection } from "../../base/context/connection.ts";

export interface Session {
  readonly api: Api;
  readonly context: Context;
  readonly call: Invocation;
  readonly shell: Shell;
}

export const withBackups =
  (use: (session: Session) => Promise<void>): Run =>
  (call, shell) =>
    withConnection(call, shell, ({ api, context }) => use({ api, context, call, shell })).then(() => exit.done);

export function checkedVolume(id: string): string {
  if (anyVolumeIdPattern.test(id)) return id;
  throw usage(`${JSON.stringify(id.slice(0, 60))} is no id of a volume, such as db.0.data`, "see: aether volume list");
}

export function checkedSnapshot(name: string): string {
  if (snapshotNamePattern.test(name)) return name;
  throw usage(
    `${JSON.stringify(name.slice(0, 60))} is no name of a snapshot`,
    "write 1 to 32 lower-case letters, digits and inner hyphens",
  );
}

export const readCatalog = (api: Api, volume: string): Promise<CatalogShown> => clientOf(api).volumeBackups.get(volume);

/** The way back to the data that the volume's last restore has replaced, while that is kept. */
export const readUndo = async (api: Api, volume: string): Promise<Undo | undefined> => (await readCatalog(api, volume)).undo;

/** By volume, each with its newest backup only. */
export async function readCatalogs(api: Api, prefix: string | undefined): Promise<ReadonlyMap<string, CatalogShown>> {
  const route = listRoute("volumeBackups", "list", "volumes", ({ volume }) => volume);
  const { items } = await allItems(api, route, { prefix });
  return new Map(items.map((catalog) => [catalog.volume, catalog]));
}

/** Requests a job, follows it and prints its result. With --detach it prints only the job's id. */
export async function runJob(
  session: Session,
  volume: string,
  task: JobTask,
  words: (job: JobShown) => string,
  consent: LossConsent = {},
): Promise<JobShown> {
  const { api, call, shell } = session;
  const id = await requestJob(api, volume, task, consent);
  const isDetached = call.switched("detach");
  const job = isDetached ? await clientOf(api).volumeBackups.job(id) : requireSuccess(await followJob(session, id));
  printResult(call, shell, job, isDetached ? `job ${id} is requested; see: aether volume job list ${volume}` : words(job));
  return job;
}

/** Requests all jobs, and follows them until all have succeeded. With --detach it gives only their ids. */
export async function runJobs(
  session: Session,
  tasks: readonly { readonly volume: string; readonly task: JobTask }[],
): Promise<readonly JobShown[] | readonly string[]> {
  const ids: string[] = [];
  for (const { volume, task } of tasks) ids.push(await requestJob(session.api, volume, task));
  if (session.call.switched("detach")) return ids;
  const jobs: JobShown[] = [];
  for (const id of ids) jobs.push(requireSuccess(await followJob(session, id)));
  return jobs;
}

/** Has a node list the backups in the repository itself, by a job, instead of taking them from the cluster's catalog. */
export async function listBackups(session: Session, volume: string, from: string): Promise<Outcome> {
  return requireSuccess(await followJob(session, await requestJob(session.api, volume, { kind: "list", from }), 120_000)).outcome;
}

export async function requestJob(api: Api, volume: string, task: JobTask, consent: LossConsent = {}): Promise<string> {
  const { answer } = await clientOf(api).volumeBackups.request(volume, once({ body: { task, ...consent } }));
  return answer.job;
}

/** Polls the job until it ends, or `isReady` holds, also across a change of leader. */
export async function followJob(
  { api, call, shell }: Omit<Session, "context">,
  id: string,
  patienceMs = 86_400_000,
  isReady = (_job: JobShown) => false,
): Promise<JobShown> {
  const progress = follow(shell);
  const waiting = {
    what: `job ${id} has ended`,
    withinMs: call.duration("timeout") ?? patienceMs,
    hint: `it goes on without you, unless: aether volume job cancel ${id}`,
    inform: (text: string) => progress.inform(text),
  };
  const job = await pollJob(api, id, waiting, isReady).finally(() => progress.end());
  return job;
}

export function pollJob(api: Api, id: string, waiting: Waiting, isReady = (_job: JobShown) => false): Promise<JobShown> {
  return pollPatiently(waiting, async () => {
    const job = await clientOf(api).volumeBackups.job(id);
    return job.endedAt === null && !isReady(job) ? { waiting: `${id}: ${activityText(job)}` } : { ready: job };
  });
}

/** Like `waitFor`, for work that may take hours, and that outlasts a change of leader. */
export function pollPatiently<Result>(waiting: Waiting, probe: () => Promise<Probed<Result>>): Promise<Result> {
  const began = performance.now();
  let failures = 0;
  return waitFor(waiting, async () => {
    // The pause grows with the elapsed time, so the end is noticed about 1 % late.
    await sleep(Math.min(1_000, (performance.now() - began) / 100));
    try {
      const probed = await probe();
      failures = 0;
      return probed;
    } catch (error) {
      // A member that dies during a call looks like one that refuses the certificate. So only three such failures in a row count.
      if (error instanceof Failure && (error.code === exit.notReady || ++failures < 3)) return { waiting: error.message };
      throw error;
    }
  });
}

/** Throws unless the job has succeeded. A job that failed may still have made its backup or snapshot, and the hint then says so. */
export function requireSuccess(job: JobShown): JobShown {
  const { id, volume, state, node, outcome } = job;
  if (state === "succeeded") return job;
  const made = outcome.backup?.id ?? outcome.snapshot?.name;
  const why = state === "cancelled" ? "was cancelled" : `failed${node === null ? "" : ` on ${node}`}: ${outcome.fault}`;
  throw new Failure(
    exit.failed,
    `job ${id} ${why}`,
    made === undefined ? `see: aether volume show ${volume}` : `${made} is made all the same`,
  );
}
