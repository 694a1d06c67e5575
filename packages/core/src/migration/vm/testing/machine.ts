import { ArtifactTagged } from "../../../workloads/artifact/events.ts";
import type { MachineRecord } from "../../../workloads/placement/machine-record.ts";
import type { Template } from "../../../workloads/spec/spec.ts";
import { GiB } from "../../../workloads/spec/testing/specs.ts";

const digest = `sha256:${"5f3a9c1e".repeat(8)}`;

export const imageUploaded = ArtifactTagged.of(digest, {
  name: "disk",
  version: "1",
  file: "disk.qcow2",
  temporary: false,
  uploaded: 0,
  by: "operator:ops",
  bytes: GiB,
});

const image = { digest, name: "disk.qcow2" };
const vm = { engine: "qemu", machine: "q35", balloon: false } as const;
const machine = { kind: "vm", command: [], resources: { cpuMillis: 1_000, memoryBytes: 2 * GiB, diskBytes: GiB } } as const;

export const machineTemplate: Partial<Template> = { ...machine, image, vm };

/** It boots from an initrd, so a stop costs it nothing. */
export const disklessTemplate: Partial<Template> = { ...machine, vm: { ...vm, kernel: image, initrd: image } };

export const localVolume = { name: "data", path: "/data", sizeBytes: 10 * GiB, driver: "folder" } as const;

export const machineRecord: MachineRecord = {
  type: "pc-q35-7.2",
  accelerator: "kvm",
  cpuModel: "GenuineIntel",
  cpuFlags: ["aes", "avx2"],
  disks: [{ id: "root", bytes: GiB }],
  blockers: [],
};
