/** What the commands on a machine's snapshots share. */
import type { VmCapture } from "@aether/core/internal/storage/job/shapes";
import type { VmSnapshotShown } from "@aether/core/internal/storage/backup/sets/machine/snapshot-routes";
import { clientOf, once } from "../../../base/context/api.ts";
import { withConnection, type Connection } from "../../../base/context/connection.ts";
import { readWorkload } from "../../../base/placement/read.ts";
import type { Run } from "../../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../../base/terminal/failure.ts";
import { printResult } from "../../../base/terminal/result.ts";
import { checkedSnapshot, followJob, type Session } from "../api.ts";

export interface MachineSession extends Session {
  readonly connection: Connection;
  readonly workload: string;
  /** The instance, if the argument names one. */
  readonly given: string | undefined;
}

export const withMachine =
  (use: (session: MachineSession) => Promise<void>): Run =>
  async (call, shell) => {
    const word = call.arg("workload");
    const [, workload, slot] = /^([a-z][a-z0-9-]{0,39})(\.[\w-]{1,63})?$/.exec(word) ?? [];
    if (workload === undefined)
      throw usage(`${JSON.stringify(word.slice(0, 60))} is no name of a workload`, "see: aether workload list");
    const run = (connection: Connection) =>
      use({ connection, api: connection.api, context: connection.context, call, shell, workload, given: slot && word });
    await withConnection(call, shell, run);
    return exit.done;
  };

export async function chooseInstance({ api, workload, given }: MachineSession): Promise<string> {
  if (given !== undefined) return given;
  const { type, replicas } = (await readWorkload(api, workload)).spec;
  if (type !== "daemon" && replicas <= 1) return `${workload}.0`;
  throw usage(`${workload} has several instances`, `name one, such as ${workload}.${type === "daemon" ? "NODE" : "0"}`);
}

export async function findSnapshot({ api, workload }: MachineSession, instance: string, name: string): Promise<VmSnapshotShown> {
  checkedSnapshot(name);
  const { snapshots } = await clientOf(api).vmSnapshots.list(workload);
  const found = snapshots.find((each) => each.instance === instance && each.name === name);
  if (found !== undefined) return found;
  throw new Failure(exit.notFound, `${instance} has no snapshot ${name}`, `see: aether workload snapshot list ${workload}`);
}

/** An attached volume looks like the machine's other disks to its guest, but is in none of the machine's snapshots. */
export async function noteAttachedVolumes(
  { api, shell, workload }: MachineSession,
  instance: string,
  fate: string,
): Promise<void> {
  const { attachedVolumes = [] } = await readWorkload(api, workload);
  for (const { id } of attachedVolumes.filter((each) => each.instance === instance))
    shell.err(`note: the attached volume ${id} ${fate}\n`);
}

/** "20261225-183000", in UTC. */
export const timeName = (): string => new Date().toISOString().replaceAll(/[-:]/g, "").replace("T", "-").slice(0, 15);

/** Follows the job until it has succeeded, or throws. With --detach it prints the job, and returns false. */
export async function awaitJob(session: MachineSession, id: string): Promise<boolean> {
  const { api, call, shell, workload } = session;
  if (call.switched("detach")) {
    const words = `job ${id} is requested; see: aether volume job list ${id.split(".", 1).join()}`;
    printResult(call, shell, await clientOf(api).volumeBackups.job(id), words);
    return false;
  }
  const { state, outcome } = await followJob(session, id);
  if (state === "succeeded") return true;
  const why = state === "cancelled" ? "was cancelled" : `failed: ${outcome.fault}`;
  const made = outcome.snapshot && `the disks have the snapshot all the same; see: aether volume backup list ${id.slice(0, -9)}`;
  const stored = outcome.backup && `backup ${outcome.backup.id} is made all the same`;
  throw new Failure(exit.failed, `job ${id} ${why}`, made ?? stored ?? `see: aether workload show ${workload}`);
}

export async function takeSnapshot(session: MachineSession, instance: string, name: string): Promise<boolean> {
  const { answer } = await clientOf(session.api).vmSnapshots.take(`${instance}.${checkedSnapshot(name)}`, once());
  return awaitJob(session, answer.job);
}

export async function removeSnapshot(session: MachineSession, instance: string, name: string): Promise<boolean> {
  const { answer } = await clientOf(session.api).vmSnapshots.remove(`${instance}.${name}`, once());
  return answer.job === null || awaitJob(session, answer.job);
}

export const captureText = ({ consistency, why }: VmCapture): string =>
  ({ stopped: "the machine was off", quiesced: "frozen by the guest agent", crash: `crash-consistent: ${why}` })[consistency];
