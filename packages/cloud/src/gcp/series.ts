/** What a machine type's series decides. The vendor's API does not tell these rules; its manual and its reference of instances.insert do. */
import type { MachineType } from "./shapes.ts";

/** "n2" of "n2-standard-4". Only N1's custom types, such as "custom-2-4096", do not name theirs. */
export function seriesOf(size: string): string {
  const [first = ""] = size.split("-");
  return first === "custom" ? "n1" : first;
}

/**
 * Series that take Persistent Disk: the first and second generations, and C3, C3D and M3 of the third. All others take Hyperdisk alone,
 * and so will those that come.
 */
const persistentDiskSeries: ReadonlySet<string> = new Set([
  ...["a2", "c2", "c2d", "c3", "c3d", "e2", "f1", "g1", "g2"],
  ...["m1", "m2", "m3", "n1", "n2", "n2d", "t2a", "t2d"],
]);

const takesPersistentDisk = (size: string): boolean => persistentDiskSeries.has(seriesOf(size)) && !size.endsWith("-metal");

/** Left to the vendor, older series get a hard disk, which is slow for a log that is synced at every write. */
export const diskTypeFor = (size: string): string => (takesPersistentDisk(size) ? "pd-balanced" : "hyperdisk-balanced");

/** Can the machine type surely not start from such a disk? */
export function refusesDisk(size: string, diskType: string): boolean {
  if (diskType.startsWith("hyperdisk-")) return ["e2", "f1", "g1", "n1", "t2a"].includes(seriesOf(size));
  if (diskType === "pd-standard" && ["c3", "c3d", "g2", "m3"].includes(seriesOf(size))) return true;
  return diskType.startsWith("pd-") && !takesPersistentDisk(size);
}

/**
 * Google moves a running machine to another host by default, and refuses to make one that it cannot move: with GPUs or TPUs, of bare metal,
 * of the H series, or with the largest local SSDs of Z3. E2 is refused with any other setting, so the others cannot simply all get it.
 */
export const canMigrate = (size: string): boolean => !/^(a\d|g[2-9]|h\d|ct\d|tpu|x4-|z3-highmem-(88|176))|-metal$/.test(size);

/**
 * From a number of vCPUs on, so many Hyperdisks fit beside the boot disk, as Google's CSI driver has it (pkg/constants). The API tells
 * the limit only for Persistent Disk.
 */
const hyperdiskSteps: Readonly<Record<string, Readonly<Record<number, number>>>> = {
  c4: { 1: 7, 4: 15, 8: 31, 32: 63, 96: 127 },
  c4a: { 1: 7, 4: 15, 16: 31, 64: 63 },
  c4d: { 1: 3, 4: 7, 8: 15, 16: 31, 192: 63, 384: 127 },
  n4: { 1: 15, 16: 31 },
  n4a: { 1: 15, 16: 31 },
  n4d: { 1: 15, 16: 31 },
};

/** A series without steps of its own gets the lowest limits that any has, which are those of the small C4D. */
export function disksMaxOf({ name, guestCpus, maximumPersistentDisks = 16 }: MachineType): number {
  if (takesPersistentDisk(name)) return maximumPersistentDisks - 1;
  const steps = hyperdiskSteps[seriesOf(name)] ?? { 1: 3, 4: 7, 8: 15 };
  const reached = Object.entries(steps).findLast(([leastCpus]) => guestCpus >= Number(leastCpus));
  return reached?.[1] ?? 0;
}
