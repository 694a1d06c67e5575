/** What the fake sells: machine types, where each is to be had, and the disks that each starts from. */
export interface FakeMachineType {
  readonly cpus: number;
  readonly memoryMb: number;
  readonly architecture: "X86_64" | "ARM64";
  /** Letters of the zones that have it. */
  readonly zones: string;
  /** The first one is what it gets when nothing is asked for. */
  readonly disks: readonly string[];
  /** With the boot disk. */
  readonly attachmentsMax: number;
  /** Why Google cannot move it to another host while it runs. */
  readonly isFixedBy?: "gpu" | "metal";
}

const persistent = ["pd-standard", "pd-balanced", "pd-ssd"];
const hyperdisk = ["hyperdisk-balanced"];

const small = { cpus: 2, memoryMb: 8192, architecture: "X86_64", zones: "bc" } as const;

export const machineTypes: Readonly<Record<string, FakeMachineType>> = {
  "e2-medium": { ...small, memoryMb: 4096, zones: "bcd", disks: persistent, attachmentsMax: 16 },
  "e2-standard-2": { ...small, zones: "bcd", disks: persistent, attachmentsMax: 128 },
  "n2-standard-2": { ...small, disks: persistent, attachmentsMax: 128 },
  "n4-standard-2": { ...small, disks: hyperdisk, attachmentsMax: 16 },
  "n4-standard-4": { ...small, cpus: 4, memoryMb: 16_384, zones: "c", disks: hyperdisk, attachmentsMax: 16 },
  "c4a-standard-2": { ...small, architecture: "ARM64", disks: hyperdisk, attachmentsMax: 8 },
  "g2-standard-4": {
    ...small,
    cpus: 4,
    memoryMb: 16_384,
    disks: ["pd-balanced", "pd-ssd"],
    attachmentsMax: 128,
    isFixedBy: "gpu",
  },
  "c3-highcpu-192-metal": { ...small, cpus: 192, memoryMb: 524_288, disks: hyperdisk, attachmentsMax: 16, isFixedBy: "metal" },
};

/** Undefined where the zone does not have it. */
export function machineTypeIn(zone: string, name: string): FakeMachineType | undefined {
  // Custom types are in no list. Those without a series are N1's.
  const [, cpus, memoryMb] = /^custom-(\d+)-(\d+)$/.exec(name) ?? [];
  if (cpus !== undefined)
    return { ...small, cpus: Number(cpus), memoryMb: Number(memoryMb), disks: persistent, attachmentsMax: 128 };
  const found = Object.hasOwn(machineTypes, name) ? machineTypes[name] : undefined;
  return found?.zones.includes(zone.at(-1) ?? "?") === true ? found : undefined;
}
