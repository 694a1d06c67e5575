/** What tells one machine, or one disk, from another. Values that vendors leave in thousands of boards tell nothing. */
import { factText } from "./facts.ts";
import { inventoryLimits } from "./inventory-limits.ts";
import type { Disk, MachineIdentity } from "./inventory.ts";

/** From the values as the hardware gives them. It also cleans an identity that a machine has sent. */
export function normaliseIdentity(raw: {
  readonly uuid: string | null;
  readonly serial: string | null;
  readonly macs: readonly string[];
}): MachineIdentity {
  const macs = raw.macs.flatMap((mac) => realMac(mac) ?? []);
  return {
    uuid: realUuid(raw.uuid ?? ""),
    serial: realSerial(raw.serial ?? ""),
    macs: [...new Set(macs)].toSorted().slice(0, inventoryLimits.nics),
  };
}

/** Keys for an index: "uuid:…", "serial:…", "mac:…", the strongest first. None: the machine has no identity. */
export function identityKeys(identity: MachineIdentity): readonly string[] {
  const { uuid, serial, macs } = normaliseIdentity(identity);
  return [
    ...(uuid === null ? [] : [`uuid:${uuid}`]),
    ...(serial === null ? [] : [`serial:${serial.toLowerCase()}`]),
    ...macs.map((mac) => `mac:${mac}`),
  ];
}

/** SMBIOS stores the first three groups in either byte order, so some stand here twice. */
const placeholderUuids = new Set([
  "03000200-0400-0500-0006-000700080009",
  "00020003-0004-0005-0006-000700080009",
  "12345678-1234-5678-90ab-cddeefaabbcc",
  "78563412-3412-7856-90ab-cddeefaabbcc",
  "01234567-8910-1112-1314-151617181920",
  "4c4c4544-0000-2010-8020-80c04f202020",
]);

export function realUuid(raw: string): string | null {
  const uuid = raw.trim().toLowerCase();
  if (!/^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(uuid)) return null;
  return placeholderUuids.has(uuid) || /^(..)\1*$/.test(uuid.replaceAll("-", "")) ? null : uuid;
}

/** Compared without case, spaces and punctuation. */
const placeholderSerials = new Set(
  [
    "tobefilledbyoem defaultstring default notspecified notapplicable notavailable notpresent notset none null na unknown invalid empty oem",
    "systemserialnumber chassisserialnumber baseboardserialnumber type2boardserialnumber serialnumber serial oemserial sysserial",
    "0123456789 123456789 1234567890 01234567890 0123456789abcdef 0123456789ab sys1234567890 mb1234567890",
  ].flatMap((words) => words.split(" ")),
);

export function realSerial(raw: string): string | null {
  const serial = factText(raw);
  const bare = serial.toLowerCase().replaceAll(/[^\p{L}\p{N}]/gu, "");
  return /^(?:0*|f{4,}|x{2,}|1{6,})$/.test(bare) || placeholderSerials.has(bare) ? null : serial;
}

/** With colons, hyphens or Cisco's dots. Null for all zeros and for group addresses. */
export function realMac(raw: string): string | null {
  const digits = raw.trim().toLowerCase().replaceAll(/[:.-]/g, "");
  if (!/^[0-9a-f][02468ace][0-9a-f]{10}$/.test(digits) || /^0+$/.test(digits)) return null;
  return digits.replaceAll(/..(?!$)/g, "$&:");
}

/** The ids of a disk that outlive a reboot, the strongest first. */
export function diskIds({ wwn, wwnWithExtension, serial, byPath }: Disk): readonly string[] {
  const worldWide = (wwnWithExtension || wwn).toLowerCase();
  return [
    ...(/^(?:0x|eui\.|naa\.)?0*$/.test(worldWide) ? [] : [`wwn:${worldWide}`]),
    ...(realSerial(serial) === null ? [] : [`serial:${serial}`]),
    ...(byPath === "" ? [] : [`path:${byPath}`]),
  ];
}

/** The strongest id that no other of these disks has; null when there is none. */
export function stableIdOf(disk: Disk, disks: readonly Disk[]): string | null {
  const others = new Set(disks.flatMap((other) => (other === disk ? [] : diskIds(other))));
  return diskIds(disk).find((id) => !others.has(id)) ?? null;
}

/** The disk that a plan pinned, among those that the machine has now. Null unless exactly one has the id and may be written. */
export function findPinned(id: string, disks: readonly Disk[]): Disk | null {
  const [disk, ...more] = disks.filter((each) => diskIds(each).includes(id));
  return disk === undefined || more.length > 0 || disk.bootMedium || disk.readOnly ? null : disk;
}
