/**
 * The names that Linux shows for a disk (in /dev, /dev/disk, sysfs, lsblk and smartctl), traced back to the facts of an inventory. A hint
 * that protects a disk must find it under any of them. A `trait` is the key of such a hint, such as `serial` or `byPath`.
 */
import type { Disk } from "../hardware/inventory.ts";

export interface Spelling {
  /** The fact that it is compared with. */
  readonly fact: keyof Disk;
  /** Whether the written value names this disk. */
  readonly means: (disk: Disk) => boolean;
}

const identifiers = new Set(["name", "byPath", "wwn", "wwnWithExtension", "serial"]);
const transports = new Set(["usb", "sata", "nvme", "sas", "fc", "iscsi", "scsi", "virtio", "mmc"]);
/** lsblk's names of transports, mapped to those of an inventory. */
const otherTransports = new Map([
  ["ata", "sata"],
  ["spi", "scsi"],
]);
/** sysfs cuts the model of a SCSI or SATA disk to 16 characters, of which the last may be a space. */
const cutModelChars = 15;

/** `value` is in lower case. Null if no disk of an inventory can have such a name, as with a label or a RAID device. */
export function parseSpelling(trait: string, value: string): Spelling | null {
  if (identifiers.has(trait)) return parseIdentifier(value) ?? (trait === "serial" ? plainSerial(value) : null);
  if (trait === "wwnVendorExtension") return { fact: trait, means: (disk) => hexOf(disk[trait]) === hexOf(value) };
  if (trait === "vendor") return { fact: trait, means: ({ vendor }) => udevText(vendor) === udevText(value) };
  if (trait === "model") return { fact: trait, means: ({ model }) => measureOverlap(model, value) === udevText(model).length };
  if (trait === "hctl") {
    const address = /^\[?(\d+:\d+:\d+:\d+)\]?$/.exec(value)?.[1];
    return address === undefined ? null : { fact: trait, means: ({ hctl }) => hctl === address };
  }
  const transport = otherTransports.get(value) ?? value;
  return transports.has(transport) ? { fact: "transport", means: (disk) => disk.transport === transport } : null;
}

/** The other names of a disk that a pattern such as <glob> is tested on, besides the fact itself. */
export function otherSpellings(trait: string, disk: Disk): readonly string[] {
  if (trait === "name" || trait === "byPath") return [disk.name, disk.byPath].flatMap((path) => [path, lastPart(path)]);
  if (trait === "model" || trait === "vendor" || trait === "serial") return [udevText(disk[trait])];
  if (!trait.startsWith("wwn") || disk.wwn === "") return [];
  return [disk.wwn, disk.wwnWithExtension].flatMap((wwn) => ["", "0x", "naa.", "wwn-0x"].map((prefix) => prefix + hexOf(wwn)));
}

/**
 * Whether the pattern can match anything in an inventory. An inventory has no links of /dev/disk/by-id, and they cannot be derived from it,
 * because it lacks the end of a long model.
 */
export function isReadablePattern(trait: string, pattern: string): boolean {
  if (!identifiers.has(trait) || /by-path|pci-/.test(pattern)) return true;
  if (trait === "name") return /^(?:\/dev\/?)?(?!md|dm)(?:[a-z\d*?]|\[[^\]]*\])*$/.test(pattern);
  return !pattern.includes("/") && !/^(?:ata|nvme|scsi|usb|virtio)-/.test(pattern);
}

/** For `<in> part`: whether the part may go on where sysfs has cut the model. */
export const mayContinueModel = ({ model }: Disk, part: string): boolean => measureOverlap(model, part) >= 4;

function parseIdentifier(value: string): Spelling | null {
  const bare = value
    .replace(/^\/(?:dev\/disk\/by-(?:id|path)|dev\/mapper|dev|sys\/(?:class\/)?block)\//, "")
    .replace(/-part\d+$/, "");
  // With a partition's number, or an NVMe controller for all its namespaces.
  const [, lettered, numbered, controller] =
    /^(?:((?:[shv]d|xvd)[a-z]+)\d*|(nvme\d+n\d+|mmcblk\d+)(?:p\d+)?|(nvme\d+))$/.exec(bare) ?? [];
  if (controller !== undefined) return { fact: "name", means: ({ name }) => name.startsWith(`/dev/${controller}n`) };
  if ((lettered ?? numbered) !== undefined) return { fact: "name", means: ({ name }) => name === `/dev/${lettered ?? numbered}` };
  if (value.includes("/by-path/") || /^(?:virtio-)?(?:pci|platform|acpi|ip|fc)-/.test(bare))
    return { fact: "byPath", means: ({ byPath }) => plainPath(lastPart(byPath.toLowerCase())) === plainPath(bare) };
  const hex = hexOf(bare);
  if (/^(?:[\da-f]{8}){2,4}$/.test(hex)) {
    const means = ({ wwn, wwnWithExtension }: Disk) => [wwn, wwnWithExtension].some((one) => hexOf(one) === hex);
    return { fact: "wwn", means };
  }
  // These links end with the disk's serial number. Left out are usb-, which has the enclosure's, and scsi-0 and nvme-nvme., which have other
  // ids.
  const rest = /^(?:ata-|nvme-(?!nvme\.|eui\.|uuid\.)|virtio-|mmc-|scsi-s|scsi-1ata|t10\.ata)(.+)$/.exec(bare)?.[1];
  if (rest === undefined) return null;
  return { fact: "serial", means: (disk) => [rest, rest.replace(/_\d+$/, "")].some((one) => endsWithSerial(one, disk)) };
}

/**
 * Takes the value as a serial number, or as udev's ID_SERIAL, which has the model before it. Null for a path, a label, a UUID or a USB or
 * SCSI id.
 */
const plainSerial = (value: string): Spelling | null =>
  /^(?:\/|(?:part)?(?:uuid|label)=|usb-.*:\d|scsi-\d)/.test(value)
    ? null
    : { fact: "serial", means: (disk) => endsWithSerial(value, disk) };

const endsWithSerial = (text: string, { serial }: Disk): boolean =>
  serial !== "" && `_${udevText(text)}`.endsWith(`_${udevText(serial)}`);

/** udev puts _ for spaces and most signs. */
const udevText = (text: string): string => text.toLowerCase().replaceAll(/[^a-z\d#+.:=@-]+/g, "_");

const lastPart = (path: string): string => path.slice(path.lastIndexOf("/") + 1);

/** udev has several links for one port. This reduces them to one form. */
const plainPath = (path: string): string =>
  path
    .replace(/^virtio-/, "")
    .replace(/(-ata-\d+)\.0$/, "$1")
    .replace(/-usbv\d-/, "-usb-");

/** The bare hex digits of a WWN. scsi_id and multipath put a digit for the kind of id first, which is dropped too. */
const hexOf = (wwn: string): string =>
  wwn
    .toLowerCase()
    .replace(/^(?:wwn-|scsi-|nvme-)?(?:0x|naa\.|eui\.|uuid\.)?/, "")
    .replaceAll(/[-: ]/g, "")
    .replace(/^[23](?=(?:[\da-f]{16}){1,2}$)/, "");

/**
 * The length of the longest end of `model` that `text` begins with, or -1. A model that is too short to have been cut by sysfs must equal
 * `text`.
 */
function measureOverlap(model: string, text: string): number {
  const shown = udevText(model);
  const wanted = udevText(text);
  if (model.length < cutModelChars) return shown === wanted ? shown.length : -1;
  return Array.from({ length: shown.length }, (_, at) => shown.slice(at)).find((end) => wanted.startsWith(end))?.length ?? -1;
}
