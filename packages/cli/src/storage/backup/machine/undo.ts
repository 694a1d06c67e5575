/** `aether workload restore NAME --undo`: each disk goes back to the data that the machine's last restore or revert has replaced. */
import type { Undo } from "@aether/core/internal/storage/backup/shapes";
import { isReader, volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { readWorkload } from "../../../base/placement/read.ts";
import { confirmByName } from "../../../base/terminal/confirm.ts";
import { exit, Failure } from "../../../base/terminal/failure.ts";
import { momentText } from "../../../base/terminal/moment.ts";
import { printResult } from "../../../base/terminal/result.ts";
import { withMachine, chooseInstance, type MachineSession } from "./api.ts";
import { prepareWait } from "../await-users.ts";
import { readUndo, runJobs } from "../api.ts";

type DiskUndo = Undo & { readonly volume: string };

export const run = withMachine(undoRestore);

export async function undoRestore(session: MachineSession): Promise<void> {
  const { api, call, shell, workload } = session;
  const instance = await chooseInstance(session);
  const { spec, state, stoppedInstances = [] } = await readWorkload(api, workload);
  const slot = instance.slice(workload.length + 1);
  const disks = spec.template.volumes.filter((entry) => !isReader(entry)).map((entry) => volumeIdOf(workload, slot, entry));
  if (spec.template.kind !== "vm" || disks.length === 0)
    throw new Failure(exit.rejected, `${workload} is no virtual machine with volumes`, "see: aether volume restore --help");
  const undos = await readUndos(session, disks);
  // Each disk has a job of its own. If one fails, the machine must not boot from disks of two moments.
  if (disks.length > 1 && state !== "stopped" && !stoppedInstances.includes(instance))
    throw new Failure(
      exit.rejected,
      `the disks of ${instance} go back one by one, so it must be stopped`,
      `first: aether workload stop ${instance}`,
    );

  const what = `what they held until ${momentText(Math.max(...undos.map(({ at }) => at)))}`;
  const question = `this stops ${instance}, replaces its disks with ${what}, and keeps its present definition`;
  await confirmByName(shell, question, workload, call.switched("yes"));
  const awaitInstances = await prepareWait(session, disks);
  const jobs = await runJobs(session, undos);
  if (call.switched("detach"))
    return printResult(call, shell, { instance, jobs }, `the undo is requested; see: aether volume job list ${workload}`);
  printResult(call, shell, { instance, jobs }, `the disks of ${instance} are back at ${what}`);
  await awaitInstances();
}

/** Only the data that one restore has replaced is of one moment. */
async function readUndos({ api }: MachineSession, disks: readonly string[]): Promise<readonly DiskUndo[]> {
  const hint = "for one disk: aether volume restore VOLUME --undo";
  const undos: DiskUndo[] = [];
  for (const volume of disks) {
    const undo = await readUndo(api, volume);
    if (undo === undefined)
      throw new Failure(exit.notFound, `${volume} has no data that a restore has replaced; that is kept for a day`, hint);
    const other = undos.find(({ id }) => id !== undo.id);
    if (other !== undefined)
      throw new Failure(exit.rejected, `${other.volume} and ${volume} were not last restored together`, hint);
    undos.push({ ...undo, volume });
  }
  return undos;
}
