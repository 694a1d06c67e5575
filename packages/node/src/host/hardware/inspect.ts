/** A machine's inventory, from sysfs and procfs. It only reads. Serial numbers and what the disks hold are readable for root alone. */
import { machine, networkInterfaces } from "node:os";
import { normaliseIdentity } from "@aether/core/internal/metal/hardware/identity";
import { factText } from "@aether/core/internal/metal/hardware/facts";
import { inventoryLimits } from "@aether/core/internal/metal/hardware/inventory-limits";
import type { MachineInventory } from "@aether/core/internal/metal/hardware/inventory";
import { findNics, type Interfaces } from "./nics.ts";
import { findDisks } from "./disks.ts";
import { bytesAt, factAt, resolveLink } from "./sysfs.ts";

/** `root` holds `sys`, `proc` and `dev`. The NICs have no LLDP neighbours: only the installer listens for them. */
export async function inspectHardware(root: string, interfaces: Interfaces = networkInterfaces()): Promise<MachineInventory> {
  const dmi = (name: string): string => factAt(root, "sys/class/dmi/id", name);
  return {
    identity: machineIdentity(root),
    dmi: {
      vendor: dmi("sys_vendor"),
      product: dmi("product_name"),
      family: dmi("product_family"),
      sku: dmi("product_sku"),
      boardVendor: dmi("board_vendor"),
      boardName: dmi("board_name"),
      boardSerial: dmi("board_serial"),
      chassisSerial: dmi("chassis_serial"),
      assetTag: dmi("chassis_asset_tag"),
    },
    cpu: processors(bytesAt(root, "proc/cpuinfo").toString()),
    memoryBytes: installedMemory(bytesAt(root, "sys/firmware/dmi/tables/DMI")) || usableMemory(root),
    firmware: {
      mode: resolveLink(root, "sys/firmware/efi") === "" ? "bios" : "uefi",
      secureBoot: bytesAt(root, "sys/firmware/efi/efivars/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c")[4] === 1,
      vendor: dmi("bios_vendor"),
      version: dmi("bios_version"),
      date: dmi("bios_date"),
    },
    disks: (await findDisks(root)).map(({ facts }) => facts),
    nics: findNics(root, interfaces),
  };
}

export const machineIdentity = (root: string): MachineInventory["identity"] =>
  normaliseIdentity({
    uuid: factAt(root, "sys/class/dmi/id/product_uuid"),
    serial: factAt(root, "sys/class/dmi/id/product_serial"),
    macs: findNics(root).map(({ mac }) => mac),
  });

function processors(cpuinfo: string): MachineInventory["cpu"] {
  const value = (key: string): string => new RegExp(`^(?:${key})[ \\t]*:(.*)$`, "m").exec(cpuinfo)?.[1] ?? "";
  const flags = value("flags|Features")
    .split(" ")
    .filter((flag) => /^[\w.-]{1,40}$/.test(flag));
  return {
    architecture: machine(),
    model: factText(value("model name")),
    count: cpuinfo.match(/^processor\s*:/gm)?.length ?? 1,
    flags: [...new Set(flags)].toSorted().slice(0, inventoryLimits.cpuFlags),
  };
}

const usableMemory = (root: string): number =>
  Number(/^MemTotal:\s*(\d+)/m.exec(bytesAt(root, "proc/meminfo").toString())?.[1] ?? 0) * 1024;

/** Sums the memory devices (SMBIOS type 17) whose array (type 16) is system memory: DMTF DSP0134, sections 7.17 and 7.18. 0 if none is listed. */
function installedMemory(table: Buffer): number {
  const structures: Buffer[] = [];
  for (let at = 0; at + 4 <= table.length && table[at] !== 127;) {
    const length = Math.max(4, table.readUInt8(at + 1));
    structures.push(table.subarray(at, at + length));
    // A structure is followed by its strings, which end with two zero bytes.
    const end = table.indexOf("\0\0", at + length);
    at = end === -1 ? table.length : end + 2;
  }
  const arrays = structures.filter((each) => each[0] === 16 && each[5] === 3).map((each) => each.readUInt16LE(2));
  const devices = structures.filter((each) => each[0] === 17 && each.length >= 14 && arrays.includes(each.readUInt16LE(4)));
  return Math.min(
    Number.MAX_SAFE_INTEGER,
    devices.map(deviceBytes).reduce((sum, bytes) => sum + bytes, 0),
  );
}

function deviceBytes(device: Buffer): number {
  const size = device.readUInt16LE(12);
  if (size === 0x7f_ff && device.length >= 32) return (device.readUInt32LE(28) & 0x7f_ff_ff_ff) * 2 ** 20;
  return size === 0xff_ff ? 0 : (size & 0x7f_ff) * (size > 0x7f_ff ? 2 ** 10 : 2 ** 20);
}
