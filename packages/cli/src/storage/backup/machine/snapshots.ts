/** A machine's snapshots: taking, listing and removing them. */
import type { VmSnapshotShown } from "@aether/core/internal/storage/backup/sets/machine/snapshot-routes";
import { clientOf, once } from "../../../base/context/api.ts";
import { counted } from "../../../base/terminal/counted.ts";
import { timeName } from "../api.ts";
import { requireSnapshot } from "../choose.ts";
import type { Listing, Removal, Result, Work } from "../subject.ts";
import { captureText, formatAttachedVolumes, requireOneInstance, type Machine } from "./machine.ts";

export async function readSnapshots({ api, workload, name }: Machine): Promise<readonly VmSnapshotShown[]> {
  const { snapshots } = await clientOf(api).vmSnapshots.list(workload);
  return snapshots.filter(({ instance }) => instance === name);
}

export async function findSnapshot(machine: Machine, name: string): Promise<VmSnapshotShown> {
  await requireOneInstance(machine);
  return requireSnapshot(machine, await readSnapshots(machine), name);
}

export async function takeSnapshot(machine: Machine, name = timeName()): Promise<Work> {
  const instance = await requireOneInstance(machine);
  machine.shell.err(await formatAttachedVolumes(machine, "is left out; see: aether volume snapshot --help"));
  const { answer } = await clientOf(machine.api).vmSnapshots.take(`${instance}.${name}`, once());
  const describe = async (): Promise<Result> => {
    const snapshot = await findSnapshot(machine, name);
    const pause = snapshot.consistency === "stopped" ? "" : `; it paused for ${snapshot.pauseMs} ms`;
    const holds = `${counted(snapshot.disks.length, "volume")} (${captureText(snapshot)})`;
    return { json: snapshot, words: `snapshot ${name} of ${instance} holds ${holds}${pause}` };
  };
  return { jobs: [answer.job], describe };
}

/** Without a slot, it lists those of all instances. */
export async function listSnapshots(machine: Machine): Promise<Listing> {
  const { api, name, workload, isSlotGiven } = machine;
  const snapshots = isSlotGiven ? await readSnapshots(machine) : (await clientOf(api).vmSnapshots.list(workload)).snapshots;
  const rows = snapshots.map((snapshot) => ({ ...snapshot, id: snapshot.name, holds: holdsText(snapshot) }));
  return { json: { snapshots }, rows, owner: isSlotGiven ? name : workload };
}

function holdsText(snapshot: VmSnapshotShown): string {
  if (snapshot.unusable !== null) return `unusable: ${snapshot.unusable}`;
  return `${snapshot.isTemplate ? "a template; " : ""}${captureText(snapshot)}`;
}

export async function planRemoval(machine: Machine, name: string): Promise<Removal> {
  const snapshot = await findSnapshot(machine, name);
  return {
    at: snapshot.at,
    request: async (words) => ({ ...(await requestRemoval(machine, name)), describe: () => ({ json: snapshot, words }) }),
  };
}

/** There is no job if no disk has the snapshot any more. */
export async function requestRemoval(machine: Machine, name: string): Promise<Work> {
  const { answer } = await clientOf(machine.api).vmSnapshots.remove(`${machine.name}.${name}`, once());
  return { jobs: answer.job === null ? [] : [answer.job] };
}
