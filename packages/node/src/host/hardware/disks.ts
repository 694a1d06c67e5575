/** The disks of a machine, from sysfs, with the names and ids that udev would give them. */
import { dirname, join } from "node:path";
import { factText, tableSignature } from "@aether/core/internal/metal/hardware/facts";
import { inventoryLimits } from "@aether/core/internal/metal/hardware/inventory-limits";
import type { Disk, DiskContent } from "@aether/core/internal/metal/hardware/inventory";
import { readContents, type DiskContents } from "./disk-contents.ts";
import { bytesAt, factAt, namesIn, pciAddressIn, resolveLink } from "./sysfs.ts";

export interface FoundDisk {
  readonly facts: Disk;
  /** The kernel's name, such as `sda`, and the path of its device. */
  readonly name: string;
  readonly path: string;
  readonly sectorBytes: number;
  /** Null if the disk cannot be read. */
  readonly contents: DiskContents | null;
}

/** The label of the generic image's file system. */
export const mediumLabel = "AETHER-INST";

/** A disk whose contents are not read within this time counts as unreadable. */
const readMs = 20_000;

/** Without partitions, virtual devices, empty drives, and the boot areas of eMMC. */
export function findDisks(root: string): Promise<readonly FoundDisk[]> {
  const isDisk = (name: string): boolean =>
    resolveLink(root, "sys/block", name, "device") !== "" &&
    Number(factAt(root, "sys/block", name, "size")) > 0 &&
    factAt(root, "sys/block", name, "hidden") !== "1" &&
    !/^(?:fd\d|mmcblk\d+(?:boot|rpmb))/.test(name);
  const names = namesIn(root, "sys/block").filter(isDisk).slice(0, inventoryLimits.disks);
  return Promise.all(names.map((name) => diskNamed(root, name)));
}

async function diskNamed(root: string, name: string): Promise<FoundDisk> {
  const folder = join(root, "sys/block", name);
  const path = join(root, "dev", name);
  const device = resolveLink(folder, "device");
  // sysfs counts `size` in units of 512 bytes, whatever the disk's sectors are.
  const bytes = Number(factAt(folder, "size")) * 512;
  const sectorBytes = Number(factAt(folder, "queue/logical_block_size")) || 512;
  const timeout = new Promise<null>((resolve) => setTimeout(resolve, readMs, null).unref());
  const contents = await Promise.race([readContents(path, bytes, sectorBytes).catch(() => null), timeout]);
  const content = classifyContent(contents);
  // The SCSI address: host, channel, target and LUN.
  const hctl = /\/(\d+:\d+:\d+:\d+)$/.exec(device)?.[1] ?? "";
  const transport = transports.find(([pattern]) => pattern.test(device))?.[1] ?? "";
  const facts: Disk = {
    name: `/dev/${name}`,
    bytes,
    rotational: factAt(folder, "queue/rotational") === "1",
    // Many sticks and all disks in USB cases say that they are fixed.
    removable: factAt(folder, "removable") === "1" || transport === "usb" || factAt(device, "type") === "SD",
    readOnly: factAt(folder, "ro") === "1" || /^sr\d/.test(name),
    bootMedium: [contents, ...(contents?.partitions ?? [])].some((each) => each?.signature?.label === mediumLabel),
    transport,
    vendor: factAt(device, "vendor"),
    model: factAt(device, "model") || factAt(device, "name"),
    // A SCSI disk may have it only in its VPD page 0x80, after a header of 4 bytes.
    serial: factAt(folder, "serial") || factAt(device, "serial") || factText(bytesAt(device, "vpd_pg80").toString("latin1", 4)),
    ...worldWideNames(factAt(folder, "wwid") || factAt(device, "wwid")),
    hctl,
    byPath: byPath(folder, device, transport, hctl),
    content,
  };
  return { facts, name, path, sectorBytes, contents };
}

/** By the path of the device. The first that matches counts. */
const transports: readonly (readonly [RegExp, string])[] = [
  [/\/usb\d+\//, "usb"],
  [/\/ata\d+\//, "sata"],
  [/\/nvme(?:-subsystem)?\//, "nvme"],
  [/\/end_device-[\d:]+\//, "sas"],
  [/\/rport-[\d:-]+\//, "fc"],
  [/\/session\d+\//, "iscsi"],
  [/\/host\d+\/target/, "scsi"],
  [/\/virtio\d+$/, "virtio"],
  [/\/mmc_host\//, "mmc"],
];

/** Reads the forms `naa.`, `eui.` and `uuid.`. Other forms of `wwid` are made of model and serial number, and tell nothing more. */
function worldWideNames(wwid: string): Pick<Disk, "wwn" | "wwnWithExtension" | "wwnVendorExtension"> {
  const [, first, more = ""] = /^naa\.([0-9a-f]{16})([0-9a-f]{16})?$/.exec(wwid.toLowerCase()) ?? [];
  if (first !== undefined)
    return { wwn: `0x${first}`, wwnWithExtension: `0x${first}${more}`, wwnVendorExtension: more && `0x${more}` };
  const wwn = /^(?:eui|uuid)\./.test(wwid) ? wwid : "";
  return { wwn, wwnWithExtension: wwn, wwnVendorExtension: "" };
}

/**
 * The disk's link in /dev/disk/by-path, as in systemd's udev-builtin-path_id.c. Empty for buses whose numbers depend on the order of
 * discovery.
 */
function byPath(folder: string, device: string, transport: string, hctl: string): string {
  const pci = pciAddressIn(device);
  const named = (suffix: string): string => (pci === "" ? "" : `/dev/disk/by-path/pci-${pci}${suffix}`);
  if (transport === "virtio") return named("");
  if (transport === "nvme") return named(`-nvme-${factAt(folder, "nsid") || 1}`);
  if (transport === "sata") {
    const [port = "", name = ""] = /^.*\/(ata\d+)\//.exec(device) ?? [];
    const number = factAt(port, "ata_port", name, "port_no");
    return number === "" ? "" : named(`-ata-${number}`);
  }
  if (hctl === "" || (transport !== "scsi" && transport !== "usb")) return "";
  const [host = 0, ...rest] = hctl.split(":").map(Number);
  // The kernel numbers SCSI hosts across the whole machine. As in udev, they are counted from the lowest one of the same controller.
  const hosts = namesIn(dirname(dirname(dirname(device)))).flatMap((name) => /^host(\d+)$/.exec(name)?.[1] ?? []);
  const hostInController = host - Math.min(host, ...hosts.map(Number));
  const usb = /\/\d+-([\d.]+:[\d.]+)\/host/.exec(device)?.[1];
  return named(`${usb === undefined ? "" : `-usb-0:${usb}`}-scsi-${[hostInController, ...rest].join(":")}`);
}

/** Bytes without a known signature count as data: they may be encrypted. */
function classifyContent(contents: DiskContents | null): DiskContent {
  if (contents === null) return { state: "unknown", table: null, signatures: [] };
  const { table, tableUuid, signature, partitions, isBlank } = contents;
  const signatures = [...(signature === null ? [] : [{ number: 0, name: "", signature }]), ...partitions].map((each) => ({
    partition: each.number,
    type: each.signature?.type ?? "",
    label: factText(each.signature?.label || each.name),
  }));
  if (tableUuid !== null) signatures.unshift(tableSignature(tableUuid));
  return { state: isBlank ? "empty" : "data", table, signatures: signatures.slice(0, inventoryLimits.signatures) };
}
