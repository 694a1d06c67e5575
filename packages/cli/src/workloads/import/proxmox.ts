/** Reads a machine's file of Proxmox VE, /etc/pve/qemu-server/ID.conf. Its keys and defaults are in qm.conf(5). */
import { cannotImport, type ForeignController, type ForeignFile, type ForeignMachine, type ForeignNic } from "./machine.ts";

const nicKey = /^net\d+$/;
const driveKey = /^(?:ide|sata|scsi|virtio)\d+$/;
/** Keys that are carried over, or that describe Proxmox's own bookkeeping. All others are named as left. */
const usualKeys = [
  "name cores sockets vcpus memory bios boot bootdisk efidisk0 tpmstate0 scsihw ostype",
  "meta parent digest vmgenid description tags onboot agent numa cpu machine vga tablet serial0 balloon localtime",
].flatMap((keys) => keys.split(" "));

/** Without these a card is more open than it was, or cannot reach its peers. */
const nicSettings = ["firewall", "link_down", "rate", "mtu", "trunks", "queues"];
/** The options of a disk that are carried over, or that Aether's disks have anyway. All others are named as left. */
const usualDiskOptions = ["", "file", "size", "format", "media", "discard", "iothread", "aio"];

/** A value such as "local-lvm:vm-100-disk-0,size=32G". What has no key stands under "". */
const readOptions = (value = ""): ReadonlyMap<string, string> =>
  new Map(value.split(",").map((part) => [part.slice(0, Math.max(0, part.indexOf("="))), part.slice(part.indexOf("=") + 1)]));

export function readProxmox(text: string, path: string): ForeignMachine {
  // Snapshots and pending changes follow in sections of their own.
  const [present = "", ...sections] = text.split(/^\[/m);
  const keys = new Map(
    [...present.matchAll(/^([a-z][\w-]*):[ \t]*(.*)$/gm)].map(([, key = "", value = ""]) => [key, value.trim()]),
  );
  if (keys.has("rootfs")) throw cannotImport(`${path} describes a container`, "only virtual machines are imported");
  const order = readOptions(keys.get("boot")).get("order")?.split(";") ?? [keys.get("bootdisk")];
  const rank = (key: string): number => (order.includes(key) ? order.indexOf(key) : order.length);
  const drives = [...keys.keys()].filter((key) => driveKey.test(key)).toSorted((a, b) => rank(a) - rank(b) || byNumber(a, b));
  const isCd = (key: string): boolean => readOptions(keys.get(key)).get("media") === "cdrom";
  const volumeOf = (key: string): string => readOptions(keys.get(key)).get("file") ?? readOptions(keys.get(key)).get("") ?? "";
  const disks = drives.filter((key) => !isCd(key));
  if (disks.length === 0)
    throw cannotImport(`${path} is no machine of Proxmox with a disk`, "name a file of /etc/pve/qemu-server, or an .ova");
  const count = (key: string, otherwise: number): number => {
    const written = readOptions(keys.get(key) ?? String(otherwise));
    const value = Number(written.get("current") ?? written.get(""));
    if (Number.isSafeInteger(value) && value > 0) return value;
    throw cannotImport(`${path} has "${key}: ${keys.get(key)}", which is no number`, "copy the file again");
  };
  const bios = keys.get("bios") ?? "seabios";
  if (bios !== "seabios" && bios !== "ovmf") throw cannotImport(`${path} has "bios: ${bios}"`, "write seabios or ovmf");
  const nics = [...keys.keys()]
    .filter((key) => nicKey.test(key))
    .toSorted(byNumber)
    .map((key) => [key, readOptions(keys.get(key))] as const);
  const [boot = ""] = disks;
  return {
    name: keys.get("name") ?? "",
    cpus: count("vcpus", count("cores", 1) * count("sockets", 1)),
    memoryBytes: count("memory", 512) * 2 ** 20,
    firmware: bios === "ovmf" ? "uefi" : "bios",
    secureBoot: readOptions(keys.get("efidisk0")).get("pre-enrolled-keys") === "1",
    tpm: keys.has("tpmstate0"),
    cpuModel: readCpuModel(keys),
    // Proxmox gives the local time to every version of Windows, whose `ostype` begins with w.
    hasLocalClock: keys.has("localtime") ? isOn(keys.get("localtime")) : keys.get("ostype")?.startsWith("w") === true,
    disks: disks.map((key) => ({
      file: fileOfVolume(volumeOf(key), key, disks.map(volumeOf)),
      bytes: readSize(readOptions(keys.get(key)).get("size")),
      controller: readController(key, keys.get("scsihw")),
    })),
    isBootDiskGuessed: disks.length > 1 && !order.includes(boot),
    nics: nics.map(([, options]) => readNic(options)),
    left: [
      ...drives.filter((key) => isCd(key) && volumeOf(key) !== "none").map((key) => `the CD ${volumeOf(key)}`),
      ...[...keys.keys()]
        .filter((key) => !usualKeys.includes(key) && !driveKey.test(key) && !nicKey.test(key))
        .map((key) => `the key ${key}`),
      ...nics.flatMap(([key, options]) =>
        nicSettings.filter((name) => (options.get(name) ?? "0") !== "0").map((name) => `${name}=${options.get(name)} of ${key}`),
      ),
      ...disks.flatMap((key) => listDiskOptions(key, keys)),
      ...listPartlyKept(keys),
      ...(sections.length === 0 ? [] : ["snapshots and pending changes"]),
    ],
  };
}

type Keys = ReadonlyMap<string, string>;

const byNumber = (a: string, b: string): number => a.localeCompare(b, "en", { numeric: true });
const isOn = (value = ""): boolean => /^(?:1|on|yes|true)$/i.test(value);

function readController(driveName: string, scsiHardware = "lsi"): ForeignController {
  const name = driveName.replace(/\d+$/, "");
  if (name === "scsi") return { name: scsiHardware, bus: scsiHardware.startsWith("virtio") ? "scsi" : undefined };
  return { name, bus: name === "virtio" || name === "sata" ? name : undefined };
}

const readCpuType = (keys: Keys): string =>
  readOptions(keys.get("cpu")).get("cputype") ?? readOptions(keys.get("cpu")).get("") ?? "";

/** A custom model is defined in another file. */
function readCpuModel(keys: Keys): string | undefined {
  const type = readCpuType(keys);
  return ["", "host", "max"].includes(type) || type.startsWith("custom-") ? undefined : type;
}

const listDiskOptions = (key: string, keys: Keys): readonly string[] =>
  [...readOptions(keys.get(key))].flatMap(([name, value]) =>
    usualDiskOptions.includes(name) ? [] : `${name}=${value} of ${key}`,
  );

/** What is lost of the keys that Aether reads, or has a counterpart of. */
function listPartlyKept(keys: Keys): readonly string[] {
  const cpuOptions = [...readOptions(keys.get("cpu"))].filter(([name]) => name !== "" && name !== "cputype");
  const cpuType = readCpuType(keys) || "kvm64";
  const screen = keys.get("vga") ?? "std";
  const lost = {
    [`the CPU model ${cpuType}: the guest sees its node's CPU`]:
      !["host", "max"].includes(cpuType) && readCpuModel(keys) === undefined,
    [`the balloon's minimum of ${keys.get("balloon")} MiB`]: Number(keys.get("balloon")) > 0,
    [`the ${keys.get("sockets")} sockets: all processors are in one`]: Number(keys.get("sockets")) > 1,
    "the NUMA nodes": isOn(keys.get("numa")),
    "the chipset i440fx: the machine is a q35": keys.get("machine")?.includes("q35") !== true,
    [`the graphics card ${screen}: the machine has VGA`]: screen !== "std",
  };
  return [...cpuOptions.map(([name, value]) => `${name}=${value} of cpu`), ...Object.keys(lost).filter((text) => lost[text])];
}

/**
 * The storages of Proxmox are out of reach, so a volume "STORAGE:100/NAME" is looked for as NAME beside the file. Each storage numbers
 * its disks from 0, so where two have one name they are looked for as STORAGE/NAME.
 */
function fileOfVolume(volume: string, key: string, all: readonly string[]): ForeignFile {
  if (!/^[\w.-]+:/.test(volume))
    throw cannotImport(`${key} is the host's ${volume}`, "move it to a storage, or remove that line");
  const nameOf = (each: string): string => each.split(/[:/]/).at(-1)!;
  const isShared = all.some((other) => other !== volume && nameOf(other) === nameOf(volume));
  return { name: isShared ? `${volume.split(":")[0]}/${nameOf(volume)}` : nameOf(volume) };
}

/** "32G", or bytes. 0 if the size is not given. */
function readSize(written = ""): number {
  const [, amount = "0", unit = " "] = /^(\d+(?:\.\d+)?)([KMGT])?$/.exec(written) ?? [];
  return Math.floor(Number(amount) * 1_024 ** " KMGT".indexOf(unit));
}

/** The card's model is the key of its MAC address: "virtio=BC:24:11:00:00:01,bridge=vmbr0,tag=20". */
function readNic(options: ReadonlyMap<string, string>): ForeignNic {
  const mac = [...options.values()].find((value) => /^(?:[\da-f]{2}:){5}[\da-f]{2}$/i.test(value));
  const [keyOfMac = ""] = [...options].find(([key, value]) => value === mac && key !== "macaddr") ?? [];
  const model = options.get("model") ?? options.get("") ?? keyOfMac;
  return { network: options.get("bridge"), vlan: options.get("tag"), mac, model };
}
