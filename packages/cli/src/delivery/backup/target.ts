/** The application or service that a command of its backups names, and the following of the jobs on its volumes. */
import type { SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { followedFault } from "@aether/core/internal/storage/job/limits";
import { clientOf } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import {
  followJob,
  listBackups,
  requestJob,
  requireSuccess,
  withBackups,
  type Session,
  pollPatiently,
} from "../../storage/backup/api.ts";
import { activityText } from "../../storage/backup/text.ts";
import { fullNameOfService, readServices, servicesNamed } from "../deploy/targets.ts";
import { whyLeftOut } from "@aether/core/internal/storage/backup/sets/plan-text";

export interface Target extends Session {
  readonly application: string;
  /** Empty for the whole application. `service` is an id. */
  readonly scope: { readonly service?: string };
  /** As people write it. */
  readonly name: string;
}

export const withTarget = (use: (target: Target) => Promise<void>): Run =>
  withBackups(async (session) => {
    const given = (session.call.args["app"] ?? session.call.arg("name")).toLowerCase();
    const [first] = servicesNamed(await readServices(session.api), given);
    if (first === undefined || first.application === given)
      return use({ ...session, application: given, scope: {}, name: given });
    return use({ ...session, application: first.application, scope: { service: first.name }, name: fullNameOfService(first) });
  });

export const readSets = ({ api, application, scope }: Target): Promise<SetsShown> =>
  clientOf(api).applicationBackups.list(application, { query: scope });

/** Has the nodes read the repository, for each volume. */
export async function refreshSets(target: Target, sets: SetsShown): Promise<SetsShown> {
  const jobs: string[] = [];
  for (const { volume } of sets.volumes) jobs.push(await requestJob(target.api, volume, { kind: "list", from: volume }));
  for (const job of jobs) requireSuccess(await followJob(target, job, 120_000));
  return refreshUnfilled(target, sets);
}

/**
 * The same for the volumes of jobs that have not run here, of which only another cluster can have made backups. A repository that does not
 * exist yet is no failure. Any other ends the command, because a restore would leave that volume out.
 */
export async function refreshUnfilled(target: Target, { unfilled = [] }: SetsShown): Promise<SetsShown> {
  for (const volume of unfilled) await listBackups(target, volume, volume);
  return readSets(target);
}

/** Polls the jobs of a set until all have ended, also across a change of leader. `what` is "backup", "snapshot" or "restore". */
export async function followSet({ api, call, shell, name }: Target, what: string, [first = ""]: readonly string[]) {
  const progress = follow(shell);
  const waiting = {
    what: `the ${what} of ${name} has ended`,
    withinMs: call.duration("timeout") ?? 86_400_000,
    hint: `it goes on without you; see: aether volume job list`,
    inform: (text: string) => progress.inform(text),
  };
  const ended = await pollPatiently<readonly JobShown[]>(waiting, async () => {
    const { jobs } = await clientOf(api).applicationBackups.jobs(first);
    return jobs.every(({ endedAt }) => endedAt !== null) ? { ready: jobs } : { waiting: progressText(jobs) };
  }).finally(() => progress.end());
  return ended;
}

/** Names the job that the others wait for. */
function progressText(jobs: readonly JobShown[]): string {
  const open = jobs.filter(({ endedAt }) => endedAt === null);
  const slowest =
    open.find(({ state }) => state === "running") ??
    open.find(({ state }) => state === "queued") ??
    open.find(({ waiting }) => waiting?.includes("aether") === true) ??
    open.find(({ waiting }) => waiting !== null) ??
    open[0];
  const done = `${jobs.length - open.length} of ${jobs.length} volumes are done`;
  return slowest === undefined ? done : `${done}; ${slowest.volume}: ${printable(activityText(slowest))}`;
}

/** Why the set has not succeeded, or undefined if it has. */
export function findCause(jobs: readonly JobShown[]): string | undefined {
  const failed = jobs.filter(({ state }) => state === "failed");
  const own = failed.find(({ outcome }) => outcome.fault?.startsWith(followedFault) !== true);
  if (own !== undefined) return `${own.volume} has failed: ${printable(own.outcome.fault ?? "")}`;
  if (failed[0] !== undefined) return printable(failed[0].outcome.fault?.slice(followedFault.length) ?? "");
  return jobs.some(({ state }) => state === "cancelled") ? "it was cancelled" : undefined;
}

export const countText = ({ length }: readonly unknown[]): string => (length === 1 ? "1 volume" : `${length} volumes`);

export const leftOutText = ({ leftOut }: SetsShown, consequence: string): string =>
  leftOut.length === 0 ? "" : `warning: ${consequence} ${leftOut.join(", ")}, ${whyLeftOut}\n`;

export const partialHint = (name: string): string =>
  `restore again: aether app restore ${name}; or start the instances on the data as it is: aether app restore ${name} --accept-partial`;
