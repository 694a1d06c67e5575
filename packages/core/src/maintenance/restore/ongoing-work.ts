/**
 * Finds work under way that no backup records. A restore compares only desired state, so without this list it would call a cluster restored
 * that is about to change.
 */
import { fences } from "../../fencing/fence/state.ts";
import { pendingStates } from "../../fencing/fence/transitions.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import { machines } from "../../metal/machine/state.ts";
import { operations } from "../operation/state.ts";
import { reboots } from "../reboot/state.ts";
import { rotations } from "../../identity/rotation/state.ts";
import { isRunning } from "../../identity/rotation/transitions.ts";
import { upgrades } from "../../cluster/upgrade/state.ts";
import { isOpen, replacesData, volumeJobs } from "../../storage/job/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

/** Something that is not as the backup has it, and what to type. */
export interface LooseEnd {
  readonly what: string;
  readonly command: string;
}

/** The most that are listed of each kind of work. */
const listedMax = 1_000;

const openOperation = (kind: string, id: string, hasStopped: boolean): LooseEnd => ({
  what: `${kind} ${id} goes on`,
  command: hasStopped ? `aether operation show ${id}` : `aether operation cancel ${id}`,
});

export function findOngoingWork(world: World): readonly LooseEnd[] {
  const each = <R>(table: Table<R>, describe: (stored: Stored<R>) => LooseEnd | false): readonly LooseEnd[] =>
    [...world.all(table)].flatMap((stored) => describe(stored) || []).slice(0, listedMax);
  return [
    ...each(machines, ({ id, row: { request, phase } }) => {
      const work = request?.purpose ?? (phase === "installing" ? "installation" : null);
      const name = nameOfVolume(world, id);
      return (
        work !== null && {
          what: `the ${work} of machine ${name} goes on`,
          command: `aether machine cancel ${name}`,
        }
      );
    }),
    ...each(volumeJobs, ({ id, row }) => {
      const name = nameOfVolume(world, row.volume);
      const command =
        row.state === "swapping" ? `aether volume job list ${name}` : `aether volume job cancel ${nameOfVolume(world, id)}`;
      return (
        isOpen(row) && replacesData(row.task) && !row.cancelling && { what: `the data of ${name} is being replaced`, command }
      );
    }),
    ...each(
      volumes,
      ({ id, row }) =>
        row.wanted === "deleted" && {
          what: `volume ${nameOfVolume(world, id)} is being deleted`,
          command: `aether volume restore ${nameOfVolume(world, id)}`,
        },
    ),
    ...each(reboots, ({ id, row }) => row.ended === null && openOperation("reboot", id, row.stopped !== null)),
    ...each(operations, ({ id, row }) => row.ended === null && openOperation(row.kind, id, row.stopped !== null)),
    ...each(
      fences,
      ({ id, row }) =>
        pendingStates.includes(row.state) && {
          what: `the fence of ${nameOfVolume(world, id)} goes on`,
          command: `aether fence show ${nameOfVolume(world, id)}`,
        },
    ),
    ...each(rotations, ({ row }) => {
      const what = "the rotation of the cluster secret goes on; keep the old secret, which opens the backup's secrets";
      return isRunning(row.phase) && { what, command: "aether cluster rotate-secret --status" };
    }),
    ...each(
      upgrades,
      ({ row }) => row.state === "running" && { what: `the upgrade to ${row.to} goes on`, command: "aether cluster status" },
    ),
  ];
}
