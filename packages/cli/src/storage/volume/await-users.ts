/** A restore's job ends when the data is in place. The instances that it has stopped serve only some time later. */
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import type { InstanceShown } from "@aether/core/internal/workloads/workload/shapes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { awaitServing, readUnrelatedOutages } from "../../base/placement/await-serving.ts";
import { readVolume } from "../../base/placement/volumes.ts";
import { orNull, readWorkload } from "../../base/placement/read.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { awaitBackupAfterRestore } from "./await-backup.ts";
import type { Session } from "./backup-api.ts";

/**
 * Call this before the restore, and its result afterwards. Members of 0.7.0 list no outages, so there the wait is for the instances that
 * were ready before. During an upgrade, such a member may answer at any time.
 */
export async function prepareWait(session: Session, volumes: readonly string[]): Promise<() => Promise<void>> {
  const { api, call, shell } = session;
  if (call.switched("detach")) return () => Promise.resolve();
  const users = new Map<string, InstanceShown>();
  for (const id of volumes) {
    for (const user of await listReadyUsers(api, await readVolume(api, id))) users.set(user.name, user);
  }
  const before = (await orNull(readUnrelatedOutages(api, volumes))) ?? [];
  const withoutOutages = () => awaitUsers(session, [...users.values()]);
  return async () => {
    const withinMs = call.duration("timeout");
    await awaitServing(api, shell, { volume: volumes[0], before, withinMs, withoutOutages, closingLine: "it serves again" });
    await awaitBackupAfterRestore(session, volumes);
  };
}

/** One that is not ready before the restore may never be, and a job's run does not come back. */
async function listReadyUsers(api: Api, volume: VolumeShown | undefined): Promise<readonly InstanceShown[]> {
  if (volume?.inUse !== true) return [];
  const names = volume.users?.map((placement) => placement.split(".", 1).join("")) ?? [volume.workload ?? []].flat();
  const workloads = await Promise.all([...new Set(names)].map((name) => orNull(readWorkload(api, name))));
  const instances = workloads.flatMap((workload) => (workload === null || workload.type === "job" ? [] : workload.instances));
  const slot = volume.id.split(".")[1];
  const isUser = ({ name, workload, placement }: InstanceShown): boolean =>
    volume.users?.includes(placement) ?? (slot === undefined || name === `${workload}.${slot}`);
  return instances.filter((instance) => instance.ready && isUser(instance));
}

/** Only warns if they do not come back, because the data is restored all the same. */
async function awaitUsers({ api, call, shell }: Session, users: readonly InstanceShown[]): Promise<void> {
  const progress = follow(shell);
  const waiting = { what: "its instances serve again", withinMs: call.duration("timeout") ?? 120_000, everyMs: 250 };
  for (const user of users) {
    const failure = await waitFor({ ...waiting, say: (text) => progress.say(text) }, async () =>
      (await isServing(api, user)) ? { ready: null } : { waiting: `${user.fullName ?? user.name} does not serve yet` },
    ).catch((error: unknown) => {
      if (error instanceof Failure && error.code === exit.notReady) return error;
      throw error;
    });
    if (failure === null) continue;
    progress.end();
    shell.err(`warning: ${failure.message}; see: aether workload show ${user.workload}\n`);
    return;
  }
  progress.end();
}

/** Also true for an instance that has been stopped or removed meanwhile. */
async function isServing(api: Api, { name, workload: id }: InstanceShown): Promise<boolean> {
  const workload = await orNull(readWorkload(api, id));
  if (workload === null || workload.desired === 0 || workload.stoppedInstances?.includes(name) === true) return true;
  const instance = workload.instances.find((each) => each.name === name && each.ready);
  const { service } = workload.spec;
  if (instance === undefined || service === undefined) return instance !== undefined;
  const listed = await orNull(clientOf(api).routings.list({ query: { prefix: service, limit: 1 } }));
  const routing = listed?.routings.find((each) => each.service === service);
  if (routing === undefined) return true;
  const isRouted = routing.sides.some(({ instances }) => instances.some((each) => each.id === instance.placement));
  return isRouted && routing.behind.length === 0;
}
