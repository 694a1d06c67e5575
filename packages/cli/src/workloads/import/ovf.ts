/**
 * Reads an OVF descriptor (DMTF DSP0243, versions 1 and 2), with the extensions of VMware and VirtualBox, into one machine for each
 * `VirtualSystem`. It opens no other file.
 *
 * 1. The XML is simplified, so that the spellings of all exporters look alike.
 * 2. The tables that the machines share are indexed: files, disks and properties. Of an appliance's sizes the default one is chosen.
 * 3. Each machine's devices are listed for that size, and read by their type. Disks and NICs are put into the order of their addresses, and
 *    the boot disk is moved to the front.
 *
 * A device or setting that Aether has no key for is named in the machine's `left`, and the import goes on. A missing disk or file, a disk
 * that is a snapshot, and a size that cannot be read fail the whole descriptor with `cannotImport`.
 */
import {
  cannotImport,
  type ForeignController,
  type ForeignDisk,
  type ForeignFile,
  type ForeignMachine,
  type ForeignNic,
} from "./machine.ts";
import { attribute, field, findAll, indexBy, parseDescriptor, type Element } from "./xml.ts";

/** The tables that the machines of one descriptor share, each by its id or key. */
interface Envelope {
  readonly files: ReadonlyMap<string, Element>;
  readonly disks: ReadonlyMap<string, Element>;
  readonly properties: ReadonlyMap<string, Element>;
  /** The id of the chosen deployment option, which is a size such as "small". Empty if the descriptor offers none. */
  readonly deploymentOption: string;
}

/** The source of a drive's content: an entry of the envelope's disks or files, or nothing that the export holds. */
type HostResource = { readonly kind: "disk" | "file"; readonly id: string } | { readonly kind: "none" };

/** The values of `ResourceType` in CIM_ResourceAllocationSettingData that are imported. */
const importedTypes = { cpu: [3], memory: [4], nic: [10], optical: [15, 16], disk: [17, 31] };
/** Controllers, a floppy drive and the graphics card are not named here: Aether's machine has its own, or needs none. */
const replacedTypes = [5, 6, 14, 20, 24];
/** VMware's channel to the guest is dropped in the same way, and its TPM becomes the machine's `tpm`. */
const replacedSubtypes = ["vmware.vmci", "vmware.vtpm"];

/** `path` only names the descriptor in messages. */
export function readOvf(text: string, path: string): readonly ForeignMachine[] {
  const root = parseDescriptor(text, path);
  const systems = root.name === "envelope" ? findAll(root, "virtualsystem") : [];
  if (systems.length === 0) throw cannotImport(`${path} describes no virtual machine`, "name the .ovf or .ova file of an export");
  const envelope = readEnvelope(root);
  return systems.map((system) => readSystem(system, envelope));
}

function readEnvelope(root: Element): Envelope {
  const files = findAll(root, "references").flatMap(({ children }) => children);
  const disks = findAll(root, "disksection").flatMap(({ children }) => children);
  const properties = findAll(root, "productsection").flatMap((section) => findAll(section, "property"));
  const options = findAll(root, "deploymentoptionsection").flatMap((section) => findAll(section, "configuration"));
  const defaultOption = options.find((option) => attribute(option, "default") === "true") ?? options[0];
  return {
    files: indexBy(files, "id"),
    disks: indexBy(disks, "diskid"),
    properties: indexBy(properties, "key"),
    deploymentOption: attribute(defaultOption, "id"),
  };
}

/** Processors, memory and firmware are undefined if the descriptor does not state them. */
function readSystem(system: Element, envelope: Envelope): ForeignMachine {
  const devices = listDevices(system, envelope.deploymentOption);
  const [cpu] = ofType(devices, importedTypes.cpu);
  const [memory] = ofType(devices, importedTypes.memory);
  const media = ofType(devices, importedTypes.optical).flatMap((drive) => findMedium(drive, envelope) ?? []);
  const disks = sortByAddress(ofType(devices, importedTypes.disk), devices);
  const bootDisk = findBootDisk(disks, system);
  // Without a stated boot disk, the disk with the first address boots.
  const disksInBootOrder = bootDisk === undefined ? disks : [bootDisk, ...disks.filter((disk) => disk !== bootDisk)];
  return {
    name: field(system, "name") || attribute(system, "id"),
    cpus: cpu && readQuantity(field(cpu, "virtualquantity"), "", envelope),
    memoryBytes: memory && readQuantity(field(memory, "virtualquantity"), field(memory, "allocationunits") || "MB", envelope),
    firmware: readFirmware(system),
    secureBoot: hasSecureBoot(system),
    tpm: hasTpm(system, devices),
    hasLocalClock: hasLocalClock(system),
    disks: disksInBootOrder.map((disk) => ({ ...readDisk(disk, envelope), controller: readController(disk, devices) })),
    isBootDiskGuessed: disks.length > 1 && bootDisk === undefined,
    cdrom: media[0],
    nics: readNics(system, devices),
    left: [...listLeftOut(devices, media, envelope), ...listAllocations(devices)],
  };
}

/** Names what the import leaves out: unknown devices, each CD after the first, the other sizes, and the OVF environment's properties. */
function listLeftOut(devices: readonly Element[], media: readonly ForeignFile[], envelope: Envelope): readonly string[] {
  const knownTypes = [...Object.values(importedTypes).flat(), ...replacedTypes];
  const unknownDevices = devices.filter(
    (device) => !knownTypes.includes(typeOf(device)) && !replacedSubtypes.includes(field(device, "resourcesubtype")),
  );
  const left = unknownDevices.map((device) => `the device ${deviceName(device)}`);
  for (const { name } of media.slice(1)) left.push(`the further CD ${name}`);
  if (envelope.deploymentOption !== "") left.push(`the sizes other than ${envelope.deploymentOption}`);
  const keys = [...envelope.properties.keys()];
  if (keys.length > 0) left.push(`the OVF environment, with ${keys.length} properties such as ${keys[0]}`);
  return left;
}

/** A reservation or a limit of 0 is none, and so is VMware's limit of -1. */
const listAllocations = (devices: readonly Element[]): readonly string[] =>
  devices.flatMap((device) =>
    ["reservation", "limit"]
      .filter((name) => Number(field(device, name)) > 0)
      .map((name) => `the ${name} of ${deviceName(device)}`),
  );

// Devices

/**
 * The devices of the first hardware section; later sections are ignored. Items with the same type and InstanceID are one device, and a
 * later item's fields win (DSP0243, 9.8).
 */
function listDevices(system: Element, deploymentOption: string): readonly Element[] {
  const [hardware] = findAll(system, "virtualhardwaresection");
  if (hardware === undefined) return [];
  const devices = new Map<string, Element>();
  for (const item of findAll(hardware, "item", "storageitem", "ethernetportitem")) {
    if (!belongsToOption(item, deploymentOption) || isRangeLimit(item)) continue;
    // An item without an InstanceID is a device of its own, so its key must equal no other item's.
    const instanceId = field(item, "instanceid");
    const key = instanceId === "" ? `item ${devices.size}` : `${field(item, "resourcetype")}/${instanceId}`;
    const earlierFields = devices.get(key)?.children ?? [];
    // `field` takes the first child of a name, so the later item's fields stand in front.
    devices.set(key, { ...item, children: [...item.children, ...earlierFields] });
  }
  return [...devices.values()];
}

/** An item that names no deployment option belongs to all of them. */
function belongsToOption(item: Element, deploymentOption: string): boolean {
  const options = attribute(item, "configuration");
  return options === "" || options.split(/\s+/).includes(deploymentOption);
}

/** Such an item states the least or the most that a resource may have, and not its actual amount. */
const isRangeLimit = (item: Element): boolean => ["min", "max"].includes(attribute(item, "bound"));

const typeOf = (device: Element): number => Number(field(device, "resourcetype"));

const ofType = (devices: readonly Element[], types: readonly number[]): readonly Element[] =>
  devices.filter((device) => types.includes(typeOf(device)));

const deviceName = (device: Element): string =>
  field(device, "elementname") || field(device, "caption") || `of type ${typeOf(device)}`;

/**
 * The guest finds devices by bus and unit, whatever their order in the file. So the devices are grouped by the type of their controller, in
 * the order in which they first name each type, and each group is sorted by bus and then by unit. A missing address counts as 0.
 */
function sortByAddress(unsorted: readonly Element[], allDevices: readonly Element[]): readonly Element[] {
  const byInstanceId = new Map(allDevices.map((device) => [field(device, "instanceid"), device]));
  const located = unsorted.map((device) => {
    const controllerId = field(device, "parent");
    const controller = controllerId === "" ? undefined : byInstanceId.get(controllerId);
    return {
      device,
      controllerType: field(controller, "resourcetype"),
      bus: Number(field(controller, "address")) || 0,
      unit: Number(field(device, "addressonparent")) || 0,
    };
  });
  const groups = Map.groupBy(located, ({ controllerType }) => controllerType);
  return [...groups.values()]
    .flatMap((group) => group.toSorted((a, b) => a.bus - b.bus || a.unit - b.unit))
    .map(({ device }) => device);
}

/** VirtualBox states MAC addresses only in its own section. Its enabled adapters are matched with the NICs by position. */
function readNics(system: Element, devices: readonly Element[]): readonly ForeignNic[] {
  const virtualBox = findVirtualBoxHardware(system);
  const adapters = virtualBox === undefined ? [] : findAll(virtualBox, "adapter");
  const enabled = adapters.filter((adapter) => attribute(adapter, "enabled") === "true");
  return sortByAddress(ofType(devices, importedTypes.nic), devices).map((nic, position) => {
    const network = field(nic, "connection");
    const usesNat = /^(?:nat)?$/i.test(network);
    const adapter = enabled[position];
    // VirtualBox's connection is only a kind, such as "Internal". Two NICs of one kind may be in different networks.
    const named = position === 0 ? undefined : adapter?.children.find((child) => attribute(child, "name") !== "");
    return {
      network: usesNat ? undefined : `${network} ${attribute(named, "name")}`.trim(),
      mac: field(nic, "address") || attribute(adapter, "macaddress"),
      model: field(nic, "resourcesubtype"),
    };
  });
}

// Disks and CDs

/** VirtualBox calls its SATA controller "AHCI" and its virtio-scsi "VirtioSCSI". VMware calls its SATA controller "vmware.sata.ahci". */
function readController(disk: Element, devices: readonly Element[]): ForeignController | undefined {
  const parent = field(disk, "parent");
  const controller = parent === "" ? undefined : devices.find((device) => field(device, "instanceid") === parent);
  if (controller === undefined) return undefined;
  const name = field(controller, "resourcesubtype") || deviceName(controller);
  if (/virtio.?scsi/i.test(name)) return { name, bus: "scsi" };
  return { name, bus: /ahci/i.test(name) ? "sata" : undefined };
}

/** The disk that the first `BootOrderSection` of the type "disk" names. Undefined without such a section, or if it names no disk. */
function findBootDisk(disks: readonly Element[], system: Element): Element | undefined {
  const bootOrder = findAll(system, "bootordersection").find((section) => attribute(section, "type") === "disk");
  if (bootOrder === undefined) return undefined;
  return disks.find((disk) => field(disk, "instanceid") === attribute(bootOrder, "instanceid"));
}

/** Reads "ovf:/disk/ID" or "ovf:/file/ID". VirtualBox leaves out "ovf:". */
function readHostResource(drive: Element): HostResource {
  const [, kind, id = ""] = /^(?:ovf:)?\/*(disk|file)\/(.+)$/.exec(field(drive, "hostresource")) ?? [];
  return kind === "disk" || kind === "file" ? { kind, id } : { kind: "none" };
}

/** A disk with a file gets `bytes: 0`, and its stated capacity is not read. A disk without a file is an empty one of that capacity. */
function readDisk(drive: Element, envelope: Envelope): ForeignDisk {
  const resource = readHostResource(drive);
  if (resource.kind === "file") return { file: readFile(resource.id, envelope), bytes: 0 };
  const disk = resource.kind === "disk" ? envelope.disks.get(resource.id) : undefined;
  if (disk === undefined) {
    const diskName = field(drive, "hostresource") || field(drive, "elementname");
    throw cannotImport(`the disk ${diskName} is not part of the export`);
  }
  const isSnapshot = attribute(disk, "parentref") !== "";
  if (isSnapshot) {
    const hint = "delete the machine's snapshots, and export it again";
    throw cannotImport(`the disk ${attribute(disk, "diskid")} holds only the changes to another`, hint);
  }
  const fileId = attribute(disk, "fileref");
  if (fileId !== "") return { file: readFile(fileId, envelope), bytes: 0 };
  return { bytes: readQuantity(attribute(disk, "capacity"), attribute(disk, "capacityallocationunits"), envelope) };
}

/** The CD in an optical drive. The drive counts as empty if it names nothing of the export, an unknown disk, or a disk without a file. */
function findMedium(drive: Element, envelope: Envelope): ForeignFile | undefined {
  const resource = readHostResource(drive);
  if (resource.kind === "none") return undefined;
  const fileId = resource.kind === "file" ? resource.id : attribute(envelope.disks.get(resource.id), "fileref");
  return fileId === "" ? undefined : readFile(fileId, envelope);
}

/** Looks a file up in the descriptor's References. */
function readFile(id: string, { files }: Envelope): ForeignFile {
  const file = files.get(id);
  if (file === undefined) throw cannotImport(`the descriptor uses the file ${id}, which its References lack`);
  return {
    name: attribute(file, "href"),
    isGzipped: attribute(file, "compression") === "gzip",
    isChunked: Number(attribute(file, "chunksize")) > 0,
  };
}

// The extensions of VMware and VirtualBox

/** VMware's setting wins. A machine of VirtualBox has a BIOS unless it says otherwise; for any other machine the firmware is unknown. */
function readFirmware(system: Element): ForeignMachine["firmware"] {
  const stated = vmwareSetting(system, "firmware") || virtualBoxType(system, "firmware");
  if (stated.startsWith("efi")) return "uefi";
  const isKnown = stated !== "" || findVirtualBoxHardware(system) !== undefined;
  return isKnown ? "bios" : undefined;
}

/** VirtualBox states the clock. VMware gives Windows the local time. */
function hasLocalClock(system: Element): boolean {
  const clock = attribute(findAll(system, "rtc")[0], "localorutc");
  if (clock !== "") return clock === "local";
  const [section] = findAll(system, "operatingsystemsection");
  return /^win|windows/i.test(attribute(section, "ostype") || field(section, "ostype") || field(section, "description"));
}

/** Only VMware's two keys for Secure Boot are read. */
const hasSecureBoot = (system: Element): boolean =>
  ["bootOptions.efiSecureBootEnabled", "uefi.secureBoot.enabled"].some((key) => vmwareSetting(system, key) === "true");

/** VMware lists a TPM as a device. VirtualBox states its version as the type, such as "v2_0". */
const hasTpm = (system: Element, devices: readonly Element[]): boolean =>
  devices.some((device) => field(device, "resourcesubtype") === "vmware.vtpm") ||
  virtualBoxType(system, "trustedplatformmodule").startsWith("v");

/** The value of VMware's last `Config` or `ExtraConfig` with this key, in lower case. Empty if there is none. */
function vmwareSetting(system: Element, key: string): string {
  const setting = findAll(system, "config", "extraconfig").findLast((element) => attribute(element, "key") === key);
  return attribute(setting, "value").toLowerCase();
}

/** The `type` of the first element with this name in VirtualBox's hardware, in lower case. Empty if there is none. */
function virtualBoxType(system: Element, name: string): string {
  const hardware = findVirtualBoxHardware(system);
  if (hardware === undefined) return "";
  return attribute(findAll(hardware, name)[0], "type").toLowerCase();
}

/** VirtualBox embeds its own description of the machine, as `Machine` with the child `Hardware`. */
const findVirtualBoxHardware = (system: Element): Element | undefined =>
  findAll(system, "machine")
    .flatMap(({ children }) => children)
    .find(({ name }) => name === "hardware");

// Quantities

/**
 * An amount times its units, rounded up to a whole number. The amount may name a property, as in "${disk_size}". Fails for an unknown unit,
 * and for a result that is no number, not positive or too large.
 */
function readQuantity(amountText: string, units: string, { properties }: Envelope): number {
  const amount = amountText.replace(/^\$\{(.+)\}$/, (_, key: string) => attribute(properties.get(key), "value"));
  const quantity = unitFactors(units).reduce((product, factor) => product * factor, Number(amount));
  if (quantity > 0 && quantity <= Number.MAX_SAFE_INTEGER) return Math.ceil(quantity);
  throw cannotImport(`the descriptor has a size that cannot be read: "${amountText}" in "${units}"`);
}

/** Units are those of DMTF DSP0004, such as "byte * 2^20", or VirtualBox's "MegaBytes". A part that cannot be read gives NaN. */
function unitFactors(units: string): readonly number[] {
  const [baseUnit = "", ...powers] = units.replaceAll(/\s/g, "").toLowerCase().split("*");
  return [bytesOfUnit(baseUnit), ...powers.map(parsePower)];
}

/** Every prefix counts in 1,024s, so "mb", "mib" and "megabytes" are the same. No unit at all counts as 1. */
function bytesOfUnit(unit: string): number {
  if (unit === "") return 1;
  const match = /^(?:([kmgt])(?:ilo|ega|iga|era|i)?)?(?:b|bytes?)$/.exec(unit);
  if (match === null) return NaN;
  const [, prefix = ""] = match;
  return 1_024 ** ["", "k", "m", "g", "t"].indexOf(prefix);
}

/** "2^20" or "1024". */
function parsePower(text: string): number {
  const [base = NaN, exponent = 1] = text.split("^").map(Number);
  return base ** exponent;
}
