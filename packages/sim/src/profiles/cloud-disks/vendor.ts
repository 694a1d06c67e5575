/** A vendor's machines and disks. The rules are checked here, against what is physically so, and never against the rows. */
import type { CallOutcome } from "@aether/core/internal/storage/cloud-disk/commands";
import type { DiskCall } from "@aether/core/internal/storage/cloud-disk/review";
import { hold } from "../../checks/violation.ts";

export interface Machine {
  readonly id: string;
  readonly zone: string;
  state: "running" | "off" | "deleted";
  readonly mounted: Set<Disk>;
}

export interface Disk {
  readonly id: string;
  readonly zone: string;
  attachedTo: Machine | null;
  isFormatted: boolean;
  /** How many writes each volume has on it. */
  readonly writes: Map<string, number>;
}

export class Vendor {
  readonly machines = new Map<string, Machine>();
  readonly disks = new Map<string, Disk>();

  /** Null if the call fails, and is to be repeated. */
  serve(id: string, call: DiskCall): CallOutcome | null {
    const disk = this.disks.get(id);
    if (call.call === "make") return this.#make(id, call.machine, call.sizeGiB);
    if (disk === undefined) return { is: "absent" };
    if (call.call === "grow") return { is: "grown", sizeGiB: call.sizeGiB };
    if (call.call === "delete") {
      hold(disk.writes.size === 0, "a disk with data is not deleted", () => id);
      this.disks.delete(id);
      return { is: "absent" };
    }
    const machine = this.machines.get(call.machine);
    if (call.call === "attach") return machine === undefined ? null : this.#attach(disk, machine, call.round);
    if (disk.attachedTo === machine) {
      hold(
        !machine.mounted.has(disk),
        "no disk is detached from a running machine that has it mounted",
        () => `${id} from ${machine.id}`,
      );
      disk.attachedTo = null;
    }
    return { is: "detached", round: call.round };
  }

  format(disk: Disk): void {
    hold(disk.writes.size === 0, "a disk with data is never formatted", () => disk.id);
    disk.isFormatted = true;
  }

  mount(disk: Disk, machine: Machine): void {
    const other = [...this.machines.values()].find((each) => each !== machine && each.mounted.has(disk));
    hold(other === undefined, "one machine at a time has a disk mounted", () => `${disk.id} on ${other?.id} and ${machine.id}`);
    hold(disk.isFormatted, "a disk is formatted before it is mounted", () => disk.id);
    machine.mounted.add(disk);
  }

  /** A machine that is off keeps its disks attached. */
  end(machine: Machine, state: "off" | "deleted"): void {
    machine.state = state;
    machine.mounted.clear();
    if (state === "off") return;
    for (const disk of this.disks.values()) if (disk.attachedTo === machine) disk.attachedTo = null;
  }

  #make(id: string, beside: string, sizeGiB: number): CallOutcome | null {
    const machine = this.machines.get(beside);
    if (machine === undefined || machine.state === "deleted") return null;
    const disk = this.disks.get(id) ?? { id, zone: machine.zone, attachedTo: null, isFormatted: false, writes: new Map() };
    this.disks.set(id, disk);
    return { is: "made", ref: id, zone: disk.zone, kind: "gp3", sizeGiB, uuid: id };
  }

  #attach(disk: Disk, machine: Machine, round: number): CallOutcome | null {
    hold(machine.zone === disk.zone, "a disk is attached only in its zone", () => `${disk.id} to ${machine.id}`);
    if (machine.state === "deleted") return null;
    disk.attachedTo ??= machine;
    if (disk.attachedTo !== machine) return { is: "elsewhere", round, machine: disk.attachedTo.id };
    return { is: "attached", round, devices: ["/dev/sdb"] };
  }
}
