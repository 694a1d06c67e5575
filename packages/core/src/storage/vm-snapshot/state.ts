/** A snapshot of a whole virtual machine: a snapshot of each disk, and the template that it ran. Its id is WORKLOAD.SLOT.NAME. */
import { foreignEvent } from "../../kernel/event.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import { artifactsOf } from "../../workloads/spec/artifacts.ts";
import { parentOf } from "../job/state.ts";
import { nameOfWorkload, nameOfVolume } from "../../workloads/names/resolve.ts";
import type { VmSnapshotEvent, VmSnapshotTaken } from "./events.ts";

export interface VmSnapshotRow extends Omit<typeof VmSnapshotTaken.Type, "type" | "v" | "id"> {
  /** A revert to it has passed its commit point, and none has completed since. The instance gets no placement. */
  readonly isReverting: boolean;
}
export type VmSnapshot = Stored<VmSnapshotRow>;

export const snapshotNameOf = (id: string): string => id.slice(id.lastIndexOf(".") + 1);

export const vmSnapshots: Table<VmSnapshotRow, "workload" | "volume" | "reverting" | "artifact"> = {
  name: "vm-snapshot",
  indexes: {
    workload: (_row, id) => id.split(".", 1),
    volume: ({ disks }) => disks,
    reverting: ({ isReverting }, id) => (isReverting ? [parentOf(id)] : []),
    artifact: ({ template }) => [...new Set(artifactsOf(template).map(({ digest }) => digest))],
  },
};

/** The command that removes a volume's snapshot. One of a whole machine goes only from all disks at once. */
export function formatSnapshotRemoval(world: World, volume: string, { name, at }: { name: string; at: number }): string {
  const whole = world.by(vmSnapshots, "volume", volume).find(({ id, row }) => snapshotNameOf(id) === name && row.takenAt === at);
  if (whole === undefined) return `aether volume remove ${nameOfVolume(world, volume)} --snapshot ${name}`;
  return `aether workload snapshot remove ${nameOfWorkload(world, parentOf(whole.id))} ${name}`;
}

export function evolveVmSnapshot(row: VmSnapshotRow | undefined, event: VmSnapshotEvent): VmSnapshotRow | undefined {
  if (event.type === "VmSnapshotTaken") {
    const { takenAt, tenant, disks, template, capture, isTemplate } = event;
    return { takenAt, tenant, disks, template, capture, isReverting: false, ...(isTemplate && { isTemplate }) };
  }
  if (row === undefined) throw new Error(`${event.type} of snapshot ${event.id}, which does not exist`);
  switch (event.type) {
    case "VmRevertBegun":
      return { ...row, isReverting: true };
    case "VmRevertEnded":
      return { ...row, isReverting: false };
    case "VmSnapshotForgotten":
      return undefined;
    default:
      throw foreignEvent("vm-snapshot", event);
  }
}
