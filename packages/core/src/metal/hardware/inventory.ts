/** What a machine says of its own hardware. Its texts are untrusted. An empty text means that the hardware does not tell. */
import * as Schema from "effect/Schema";
import { between, listOf, matching } from "../../kernel/fields.ts";
import { inventoryLimits } from "./inventory-limits.ts";

const line = (charsMax: number) =>
  matching(
    new RegExp(`^[^\\p{C}\\p{Zl}\\p{Zp}]{0,${charsMax}}$`, "u"),
    `at most ${charsMax} characters, without control characters`,
  );
const Fact = line(inventoryLimits.factChars);
const DevicePath = line(inventoryLimits.pathChars);
const Bytes = between(0, Number.MAX_SAFE_INTEGER);

export const Mac = matching(/^[0-9a-f]{2}(?::[0-9a-f]{2}){5}$/, "a MAC address in lower case, with colons");
export const Uuid = matching(/^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/, "a UUID in lower case");

/** What a machine is recognised by. `normaliseIdentity` makes it, and leaves out the placeholders that firmware has for unset values. */
export const MachineIdentity = Schema.Struct({
  uuid: Schema.NullOr(Uuid),
  serial: Schema.NullOr(Fact),
  macs: listOf(Mac, inventoryLimits.nics),
});
export type MachineIdentity = typeof MachineIdentity.Type;

export const DiskContent = Schema.Struct({
  /** `empty`: no partition table and no known signature. `unknown`: it could not be read, which counts as data. */
  state: Schema.Literals(["empty", "data", "unknown"]),
  table: Schema.NullOr(Schema.Literals(["gpt", "mbr"])),
  /** Partitions, file systems, RAID and LVM members. `partition` 0 is the whole disk; `type` is as blkid names it. See also `tableSignature`. */
  signatures: listOf(Schema.Struct({ partition: between(0, 65_535), type: Fact, label: Fact }), inventoryLimits.signatures),
});
export type DiskContent = typeof DiskContent.Type;

export const Disk = Schema.Struct({
  /** "/dev/sda". It may differ at the next boot. */
  name: Fact,
  bytes: Bytes,
  rotational: Schema.Boolean,
  removable: Schema.Boolean,
  readOnly: Schema.Boolean,
  /** The running installer was booted from it. */
  bootMedium: Schema.Boolean,
  /** "nvme", "sata", "scsi", "virtio", "usb" … */
  transport: Fact,
  vendor: Fact,
  model: Fact,
  serial: Fact,
  /** As udev's ID_WWN, ID_WWN_WITH_EXTENSION and ID_WWN_VENDOR_EXTENSION: "0x5000c500a1b2c3d4", or "eui.…" for NVMe. */
  wwn: Fact,
  wwnWithExtension: Fact,
  wwnVendorExtension: Fact,
  /** SCSI host:channel:target:lun. */
  hctl: Fact,
  /** "/dev/disk/by-path/pci-0000:00:1f.2-ata-1". */
  byPath: DevicePath,
  content: DiskContent,
});
export type Disk = typeof Disk.Type;

/** What the network switch announces on a link, by the Link Layer Discovery Protocol. */
export const Lldp = Schema.Struct({
  chassisId: Fact,
  portId: Fact,
  systemName: Fact,
  portDescription: Fact,
  managementAddress: Fact,
  /** The port's untagged VLAN. */
  vlanId: Schema.NullOr(between(0, 4_095)),
  vlans: listOf(Schema.Struct({ id: between(0, 4_095), name: Fact }), 32),
  mtu: Schema.NullOr(between(0, 65_535)),
});
export type Lldp = typeof Lldp.Type;

/** A physical NIC. */
export const Nic = Schema.Struct({
  /** "eth0". It may differ at the next boot. */
  name: Fact,
  /** The permanent one, also in a bond. */
  mac: Mac,
  driver: Fact,
  /** "0000:00:02.0". */
  pciAddress: Fact,
  carrier: Schema.Boolean,
  speedMbps: Schema.NullOr(between(1, 10_000_000)),
  /** Without prefix length and scope. */
  addresses: listOf(matching(/^[0-9a-f.:]{2,45}$/, "an IP address"), inventoryLimits.addresses),
  lldp: Schema.NullOr(Lldp),
});
export type Nic = typeof Nic.Type;

export const MachineInventory = Schema.Struct({
  identity: MachineIdentity,
  /** What the firmware's tables (DMI, or SMBIOS) say of the product. */
  dmi: Schema.Struct({
    vendor: Fact,
    product: Fact,
    family: Fact,
    sku: Fact,
    boardVendor: Fact,
    boardName: Fact,
    boardSerial: Fact,
    chassisSerial: Fact,
    assetTag: Fact,
  }),
  cpu: Schema.Struct({
    /** As `uname -m`. */
    architecture: Fact,
    model: Fact,
    /** Logical processors. */
    count: between(1, 65_536),
    flags: listOf(matching(/^[\w.-]{1,40}$/, "a flag of /proc/cpuinfo"), inventoryLimits.cpuFlags),
  }),
  /** Installed memory, from SMBIOS where it tells. That is preferred because MemTotal differs between kernels. */
  memoryBytes: Bytes,
  firmware: Schema.Struct({
    mode: Schema.Literals(["uefi", "bios"]),
    secureBoot: Schema.Boolean,
    vendor: Fact,
    version: Fact,
    date: Fact,
  }),
  disks: listOf(Disk, inventoryLimits.disks),
  nics: listOf(Nic, inventoryLimits.nics),
});
export type MachineInventory = typeof MachineInventory.Type;
