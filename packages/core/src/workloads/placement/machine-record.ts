/** What decides where a running machine can migrate to. Agents load this file, so it holds no Schema. */
import { hash } from "node:crypto";
import { ownNetworkNeed } from "../spec/private-network.ts";

/** An agent reads the record from QEMU after it has reported the guest: at each start or arrival, and after its own restart. */
export const unrecorded = { why: "its node has not reported its machine type and CPU", patienceMs: 30_000 };

/** What a running QEMU machine reports as `machine` in its placement's receipt. A machine without this record does not migrate. */
export interface MachineRecord {
  /** As QEMU has resolved it: "pc-q35-7.2". */
  readonly type: string;
  /** "kvm" or "tcg". */
  readonly accelerator: string;
  /** One word that a target must share, such as the vendor. */
  readonly cpuModel: string;
  /** What the guest's CPU has, sorted. QEMU does not compare these, and a guest dies on a CPU that lacks one. */
  readonly cpuFlags: readonly string[];
  /** The width of its physical addresses. A guest may crash on a CPU with narrower ones. */
  readonly addressBits?: number;
  /** The drives that are mirrored, with their virtual sizes. */
  readonly disks: readonly { readonly id: string; readonly bytes: number }[];
  /** The lasting address that its guest knows for each service that it uses. The target must answer at these. */
  readonly services?: readonly { readonly name: string; readonly host: string }[];
  /** Why it cannot move: QEMU's reasons and the agent's. Each is a clause: "it has qcow2 snapshots". */
  readonly blockers: readonly string[];
  /** How its guest is joined to the private network. A target gives it the same link. */
  readonly link?: "veth" | "tap" | "host";
}

export type MachineCpu = Pick<MachineRecord, "accelerator" | "cpuModel" | "cpuFlags" | "addressBits">;

export const recordLimits = { wordChars: 64, cpuFlags: 512, disks: 48, services: 32, blockers: 8, blockerChars: 200 } as const;

/** With the machine's own drives they fit `recordLimits.disks`. */
export const pluggedDisksMax = 24;

/** The id of an attached volume's drive. */
export const pluggedDrive = (slot: number): string => `plug${slot}`;

/** By which a guest finds an attached volume. virtio-blk allows 20 characters, so a longer name ends in a hash of it. */
export const serialOf = (volume: string): string =>
  volume.length <= 20 ? volume : `${volume.slice(0, 7)}_${hash("sha256", volume).slice(0, 12)}`;

/** What a target must meet besides the needs of the template. */
export const machineNeeds = ({ type, accelerator, cpuModel, cpuFlags, addressBits, link }: MachineRecord): readonly string[] => [
  `machine-type:${type}`,
  `machine-cpu:${[accelerator, cpuModel, cpuFlags.join(","), addressBits ?? []].flat().join(" ")}`,
  // A guest on a tap takes its private address and its tracked connections along.
  ...(link === "tap" ? [ownNetworkNeed, "program:conntrack"] : []),
];

/** Reads what follows "machine-cpu:". */
export function parseCpuNeed(text: string): MachineCpu {
  const [accelerator = "", cpuModel = "", flags = "", bits] = text.split(" ");
  const cpuFlags = flags === "" ? [] : flags.split(",");
  return { accelerator, cpuModel, cpuFlags, ...(bits !== undefined && { addressBits: Number(bits) }) };
}
