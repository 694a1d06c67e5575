/** The application or the service that a command of backups names, and what the cluster knows of its sets. */
import { whyLeftOut } from "@aether/core/internal/storage/backup/sets/plan-text";
import type { SetsShown, SnapshotsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { clientOf } from "../../base/context/api.ts";
import { counted } from "../../base/terminal/counted.ts";
import { followJob, listBackups, requestJobs, requireSuccess, type ConnectedSession } from "../../storage/backup/api.ts";
import type { Subject } from "../../storage/backup/subject.ts";
import { fullNameOfService, readServices, servicesNamed } from "../deploy/targets.ts";

export interface Target extends Subject {
  readonly application: string;
  /** Empty for the whole application. `service` is an id. */
  readonly scope: { readonly service?: string };
}

export async function openTarget(session: ConnectedSession): Promise<Target> {
  const given = (session.call.args["app"] ?? session.call.arg("name")).toLowerCase();
  const [first] = servicesNamed(await readServices(session.api), given);
  const service = first?.application === given ? undefined : first;
  const name = service === undefined ? given : fullNameOfService(service);
  return {
    ...session,
    noun: "app",
    name,
    confirmation: name,
    application: service?.application ?? given,
    scope: service === undefined ? {} : { service: service.name },
  };
}

export const readSets = ({ api, application, scope }: Target, at?: number): Promise<SetsShown> =>
  clientOf(api).applicationBackups.list(application, { query: { ...scope, ...(at !== undefined && { time: at }) } });

export const readSnapshots = ({ api, application, scope }: Target): Promise<SnapshotsShown> =>
  clientOf(api).applicationBackups.snapshots(application, { query: scope });

/** Has the nodes read the repository, for each volume. */
export async function refreshSets(target: Target, sets: SetsShown): Promise<SetsShown> {
  const tasks = sets.volumes.map(({ volume }) => ({ volume, task: { kind: "list", from: volume } as const }));
  for (const job of await requestJobs(target.api, tasks)) requireSuccess(await followJob(target, job, 120_000));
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

export const countText = ({ length }: readonly unknown[]): string => counted(length, "volume");

export const momentsText = (isOneMoment: boolean): string => (isOneMoment ? "consistent" : "several moments");

export const leftOutText = ({ leftOut, leftOutNames = leftOut }: SetsShown, consequence: string): string =>
  leftOut.length === 0 ? "" : `warning: ${consequence} ${leftOutNames.join(", ")}, ${whyLeftOut}\n`;

export const formatLeftOutDisks = ({ leftOut, leftOutNames = leftOut }: SnapshotsShown): string =>
  leftOut.length === 0
    ? ""
    : `warning: the snapshot lacks ${leftOutNames.join(", ")}; for machines, see: aether workload snapshot --help, ` +
      `and for per_node on absent or too many nodes: aether volume snapshot --help\n`;

export const partialHint = (name: string): string =>
  `restore again: aether app restore ${name}; or start the instances on the data as it is: aether app restore ${name} --accept-partial`;
