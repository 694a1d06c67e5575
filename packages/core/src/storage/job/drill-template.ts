/** The machine that a drill boots. Agents load this file, so it imports nothing of Effect. */
import type { Template } from "../../workloads/spec/spec.ts";
import { isReader } from "../../workloads/spec/storage.ts";
import { withoutFirstImages } from "./machine-files.ts";

/**
 * The machine's hardware, with plain files as its disks. What is kept is named here, so that no new key of a template can connect a drill
 * to the real machine's addresses, shared folders or volumes.
 */
export function drillTemplateOf(template: Template): Template {
  const { image, vm, volumes, resources, restart, stop } = withoutFirstImages(template);
  return {
    kind: "vm",
    ...(image !== undefined && { image }),
    ...(vm !== undefined && { vm: hardwareOf(vm) }),
    volumes: volumes
      .filter((entry) => !isReader(entry))
      .map(({ name, path, sizeBytes }) => ({ name, path, sizeBytes, driver: "folder" })),
    resources,
    restart,
    stop: { signal: stop.signal, graceMs: 0 },
    command: [],
    environment: {},
    files: [],
    mounts: [],
    ports: [],
    singleton: false,
  };
}

type Machine = NonNullable<Template["vm"]>;

const hardware = [
  "kernel",
  "initrd",
  "kernelArgs",
  "cdrom",
  "firmware",
  "secureBoot",
  "tpm",
  "tpmKey",
  "display",
  "diskBus",
  "nicModel",
  "cpuModel",
  "clock",
  "mac",
  "networkConfig",
] as const satisfies readonly (keyof Machine)[];

function hardwareOf(vm: Machine): Machine {
  const kept = Object.entries(vm).filter(([key]) => hardware.some((each) => each === key));
  return { engine: vm.engine, machine: vm.machine, balloon: vm.balloon, ...Object.fromEntries(kept) };
}
