/** Requests jobs on volumes, follows them, and reads catalogs: the cluster's list of a volume's backups and snapshots. */
import type { LossConsent } from "@aether/core/internal/storage/backup/restore-consent";
import type { CatalogShown, JobShown } from "@aether/core/internal/storage/backup/shapes";
import { anyVolumeIdPattern, followedFault, snapshotNamePattern } from "@aether/core/internal/storage/job/limits";
import { faultKindOf } from "@aether/core/internal/storage/job/state";
import type { JobTask, Outcome } from "@aether/core/internal/storage/job/shapes";
import { shownVolumeName } from "@aether/core/internal/workloads/names/words";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Context } from "../../base/context/contexts.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow, thinOut } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor, type Probed, type Waiting } from "../../base/terminal/wait.ts";
import { adviseAfterFault, progressText } from "./text.ts";
import { unreadableText } from "@aether/core/internal/storage/backup/unreadable-text";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import { lookUpFullNames } from "../../base/names/lookup.ts";

const dayMs = 86_400_000;

export interface Session {
  readonly api: Api;
  readonly context: Context;
  readonly call: Invocation;
  readonly shell: Shell;
  /** The cluster is a drill's temporary one. Nothing is lost or replaced there, and no advice applies to it. */
  readonly isDrill?: true;
}

export interface ConnectedSession extends Session {
  readonly connection: Connection;
}

export const withBackups =
  (use: (session: ConnectedSession) => Promise<void>): Run =>
  (call, shell) =>
    withConnection(call, shell, async (connection) => {
      await use({ connection, api: connection.api, context: connection.context, call, shell });
      return exit.done;
    });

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

/** "20261225-183000", in UTC. */
export const timeName = (): string => new Date().toISOString().replaceAll(/[-:]/g, "").replace("T", "-").slice(0, 15);

export const readCatalog = (api: Api, volume: string, at?: number): Promise<CatalogShown> =>
  clientOf(api).volumeBackups.get(volume, at === undefined ? {} : { query: { time: at } });

/** By volume, each with its newest backup only. */
export async function readCatalogs(api: Api, prefix: string | undefined): Promise<ReadonlyMap<string, CatalogShown>> {
  const route = listRoute("volumeBackups", "list", "volumes", ({ volume }) => volume);
  const { items } = await allItems(api, route, { prefix });
  return new Map(items.map((catalog) => [catalog.volume, catalog]));
}

/** Requests one job after the other. They are no set, so each may fail alone. */
export async function requestJobs(api: Api, tasks: readonly { readonly volume: string; readonly task: JobTask }[]) {
  const ids: string[] = [];
  for (const { volume, task } of tasks) ids.push(await requestJob(api, volume, task));
  return ids;
}

/** Has a node list the backups in the repository itself, by a job, instead of taking them from the cluster's catalog. */
export async function listBackups(session: Session, volume: string, from: string, forgetsMissing = false): Promise<Outcome> {
  const job = await requestJob(session.api, volume, { kind: "list", from, ...(forgetsMissing && { forgetsMissing }) });
  return requireSuccess(await followJob(session, job, 120_000)).outcome;
}

export async function requestJob(api: Api, volume: string, task: JobTask, consent: LossConsent = {}): Promise<string> {
  const { answer } = await clientOf(api).volumeBackups.request(volume, once({ body: { task, ...consent } }));
  return answer.job;
}

/** Polls the job until it ends, or `isReady` holds, also across a change of leader. */
export async function followJob(
  session: Omit<Session, "context">,
  id: string,
  patienceMs = dayMs,
  isReady = (_job: JobShown) => false,
): Promise<JobShown> {
  const job = await withProgress(session, id, patienceMs, (waiting) => pollJob(session.api, id, waiting, isReady));
  // Whatever the command does next, it may take an older backup for the newest.
  const unreadable = unreadableText(job.outcome);
  if (unreadable !== undefined) session.shell.err(`warning: ${unreadable}\n`);
  return job;
}

/** Polls these jobs, and those that were requested together with them, until all have ended. */
export async function followSets(session: Session, ids: readonly string[]): Promise<readonly JobShown[]> {
  const ended: JobShown[] = [];
  for (const id of ids) {
    if (ended.some((job) => job.id === id)) continue;
    const probe = async (): Promise<Probed<readonly JobShown[]>> => {
      const { jobs } = await clientOf(session.api).applicationBackups.jobs(id);
      return jobs.every(({ endedAt }) => endedAt !== null) ? { ready: jobs } : { waiting: progressText(jobs) };
    };
    ended.push(...(await withProgress(session, id, dayMs, (waiting) => pollPatiently(waiting, probe))));
  }
  return ended;
}

async function withProgress<Result>(
  { api, call, shell }: Omit<Session, "context">,
  id: string,
  patienceMs: number,
  poll: (waiting: Waiting) => Promise<Result>,
): Promise<Result> {
  const name = (await lookUpFullNames(api, "volume", [id]))(id);
  const progress = follow(shell);
  const waiting = {
    what: `job ${name} has ended`,
    withinMs: call.duration("timeout") ?? patienceMs,
    hint: `it goes on without you, unless: aether volume job cancel ${name}`,
    inform: shell.errIsTerminal ? progress.inform : thinOut(progress.inform),
  };
  return poll(waiting).finally(() => progress.end());
}

export function pollJob(api: Api, id: string, waiting: Waiting, isReady = (_job: JobShown) => false): Promise<JobShown> {
  return pollPatiently(waiting, async () => {
    const job = await clientOf(api).volumeBackups.job(id);
    return job.endedAt === null && !isReady(job) ? { waiting: progressText([job]) } : { ready: job };
  });
}

/** Like `waitFor`, for work that may take hours, and that outlasts a change of leader. */
export function pollPatiently<Result>(waiting: Waiting, probe: () => Promise<Probed<Result>>): Promise<Result> {
  let failures = 0;
  return waitFor(waiting, async () => {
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

export function requireSuccess(job: JobShown): JobShown {
  const failure = findFailure(`job ${shownVolumeName(job)}`, [job]);
  if (failure !== undefined) throw failure;
  return job;
}

/** Undefined if all jobs have succeeded. `what` names them. */
export function findFailure(what: string, jobs: readonly JobShown[]): Failure | undefined {
  if (jobs.every(({ state }) => state === "succeeded")) return undefined;
  const [only, ...others] = jobs;
  if (jobs.every(({ state }) => state !== "failed"))
    return new Failure(exit.failed, `${what} was cancelled`, "to do it after all, run this again");
  const hint = adviseAfterFault(jobs);
  if (only === undefined || others.length > 0) return new Failure(exit.failed, `${what} failed: ${findCause(jobs)}`, hint);
  const { volume, volumeName = volume, node, outcome, backupId } = only;
  // A job that fails, as by its `after` hook, may still have made its backup or snapshot.
  const made = outcome.backup === undefined ? outcome.snapshot?.name : (backupId ?? outcome.backup.id);
  return new Failure(
    exit.failed,
    `${what} failed${node === null ? "" : ` on ${node}`}: ${formatFault(only)}`,
    made === undefined ? hint : `${made} is made all the same; see: aether volume backup list ${volumeName}`,
  );
}

/** Why a set has not succeeded, or undefined if it has. The jobs that were given up with another do not count. */
export function findCause(jobs: readonly JobShown[]): string | undefined {
  const failed = jobs.filter(({ state }) => state === "failed");
  const own = failed.find(({ outcome }) => faultKindOf(outcome) !== "taken-along");
  if (own !== undefined) return `${own.volumeName ?? own.volume} has failed: ${formatFault(own)}`;
  if (failed[0] !== undefined) return formatFault(failed[0]);
  return jobs.some(({ state }) => state === "cancelled") ? "it was cancelled" : undefined;
}

const formatFault = ({ outcome: { fault = "" } }: JobShown): string => printable(fault.replace(followedFault, ""));
