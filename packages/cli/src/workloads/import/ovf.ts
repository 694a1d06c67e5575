/** Reads an OVF descriptor (DMTF DSP0243, versions 1 and 2), with the extensions of VMware and VirtualBox. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { parseXml, XmlElement } from "@rgrove/parse-xml";
import { cannotImport, type ForeignDisk, type ForeignFile, type ForeignMachine, type ForeignNic } from "./machine.ts";

/** `ResourceType` of CIM_ResourceAllocationSettingData. */
const resource = { cpu: [3], memory: [4], nic: [10], optical: [15, 16], disk: [17, 31] };
/** Controllers, a floppy drive, the graphics card: Aether's machine has its own, or needs none. */
const replacedTypes = [5, 6, 14, 20, 24];
const replacedSubtypes = ["vmware.vmci", "vmware.vtpm"];

/** An element without namespace prefixes and in lower case, since exporters differ in both. */
interface Element {
  readonly name: string;
  readonly attributes: ReadonlyMap<string, string>;
  readonly children: readonly Element[];
  readonly text: string;
}

const localName = (name: string): string => name.slice(name.indexOf(":") + 1).toLowerCase();

function simplify({ name, attributes, children }: XmlElement): Element {
  const inner = children.filter((child) => child instanceof XmlElement);
  const text = inner.length > 0 ? "" : children.map((child) => ("text" in child ? child.text : "")).join("");
  const named = Object.entries(attributes).map(([key, value]) => [localName(key), value] as const);
  // The draft 0.9, which old versions of VMware and VirtualBox write, has <Section xsi:type="ovf:DiskSection_Type"> for <DiskSection>.
  const typed = /^(?:section|content)$/.test(localName(name)) ? new Map(named).get("type")?.replace(/_Type$/, "") : undefined;
  return { name: localName(typed ?? name), attributes: new Map(named), children: inner.map(simplify), text: text.trim() };
}

/** At any depth, in the order of the file. */
const findAll = (root: Element, ...names: readonly string[]): readonly Element[] =>
  root.children.flatMap((child) => (names.includes(child.name) ? [child] : findAll(child, ...names)));
const field = (element: Element, name: string): string => element.children.find((child) => child.name === name)?.text ?? "";
const attribute = (element: Element | undefined, name: string): string => element?.attributes.get(name) ?? "";
const indexBy = (elements: readonly Element[], name: string) => new Map(elements.map((each) => [attribute(each, name), each]));

/** What the machines of one descriptor share. */
interface Envelope {
  readonly files: ReadonlyMap<string, Element>;
  readonly disks: ReadonlyMap<string, Element>;
  readonly properties: ReadonlyMap<string, Element>;
  /** The id of the default deployment option, such as "small". */
  readonly option: string;
}

export function readOvf(text: string, path: string): readonly ForeignMachine[] {
  let root: Element;
  try {
    root = simplify(parseXml(text.trimStart()).root!);
  } catch (error) {
    throw cannotImport(`${path} is not well-formed XML: ${errorText(error).split("\n")[0]}`);
  }
  const systems = root.name === "envelope" ? findAll(root, "virtualsystem") : [];
  if (systems.length === 0) throw cannotImport(`${path} describes no virtual machine`, "name the .ovf or .ova file of an export");
  const options = findAll(root, "deploymentoptionsection").flatMap((section) => findAll(section, "configuration"));
  const envelope: Envelope = {
    files: indexBy(
      findAll(root, "references").flatMap(({ children }) => children),
      "id",
    ),
    disks: indexBy(
      findAll(root, "disksection").flatMap(({ children }) => children),
      "diskid",
    ),
    properties: indexBy(
      findAll(root, "productsection").flatMap((section) => findAll(section, "property")),
      "key",
    ),
    option: attribute(options.find((each) => attribute(each, "default") === "true") ?? options[0], "id"),
  };
  return systems.map((system) => readSystem(system, envelope));
}

function readSystem(system: Element, envelope: Envelope): ForeignMachine {
  const items = listItems(system, envelope.option);
  const typeOf = (item: Element): number => Number(field(item, "resourcetype"));
  const ofType = (types: readonly number[]) => items.filter((item) => types.includes(typeOf(item)));
  const [cpu] = ofType(resource.cpu);
  const [memory] = ofType(resource.memory);
  const vmware = indexBy(findAll(system, "config", "extraconfig"), "key");
  const setting = (key: string): string => attribute(vmware.get(key), "value").toLowerCase();
  const [virtualBox] = findAll(system, "machine").flatMap(({ children }) => children.filter(({ name }) => name === "hardware"));
  const boxType = (name: string): string => attribute(virtualBox && findAll(virtualBox, name)[0], "type").toLowerCase();
  const firmware = setting("firmware") || (virtualBox === undefined ? "" : boxType("firmware") || "bios");
  const adapters = virtualBox === undefined ? [] : findAll(virtualBox, "adapter");
  const macs = adapters.filter((each) => attribute(each, "enabled") === "true").map((each) => attribute(each, "macaddress"));
  const media = ofType(resource.optical).flatMap((item) => findMedium(item, envelope) ?? []);
  const known = [...Object.values(resource).flat(), ...replacedTypes];
  const others = items.filter(
    (item) => !known.includes(typeOf(item)) && !replacedSubtypes.includes(field(item, "resourcesubtype")),
  );
  const disks = sortByAddress(ofType(resource.disk), items);
  const bootDisk = findBootDisk(disks, system);
  const properties = [...envelope.properties.keys()];
  return {
    name: field(system, "name") || attribute(system, "id"),
    cpus: cpu && readQuantity(field(cpu, "virtualquantity"), "", envelope),
    memoryBytes: memory && readQuantity(field(memory, "virtualquantity"), field(memory, "allocationunits") || "MB", envelope),
    firmware: firmware === "" ? undefined : firmware.startsWith("efi") ? "uefi" : "bios",
    secureBoot: ["bootOptions.efiSecureBootEnabled", "uefi.secureBoot.enabled"].some((key) => setting(key) === "true"),
    tpm:
      items.some((item) => field(item, "resourcesubtype") === "vmware.vtpm") || boxType("trustedplatformmodule").startsWith("v"),
    disks: disks.toSorted((a, b) => Number(b === bootDisk) - Number(a === bootDisk)).map((item) => readDisk(item, envelope)),
    isBootDiskGuessed: disks.length > 1 && bootDisk === undefined,
    cdrom: media[0],
    nics: sortByAddress(ofType(resource.nic), items).map((item, at) => readNic(item, macs[at])),
    left: [
      ...others.map((item) => `the device ${field(item, "elementname") || field(item, "caption") || `of type ${typeOf(item)}`}`),
      ...media.slice(1).map(({ name }) => `the further CD ${name}`),
      ...(envelope.option === "" ? [] : [`the sizes other than ${envelope.option}`]),
      ...(properties.length === 0 ? [] : [`the OVF environment, with ${properties.length} properties such as ${properties[0]}`]),
    ],
  };
}

/** The devices of the first hardware section. Items with one InstanceID are one device, and a later item's fields win (DSP0243, 9.8). */
function listItems(system: Element, option: string): readonly Element[] {
  const [hardware] = findAll(system, "virtualhardwaresection");
  const merged = new Map<unknown, Element>();
  for (const item of hardware === undefined ? [] : findAll(hardware, "item", "storageitem", "ethernetportitem")) {
    const options = attribute(item, "configuration");
    const bound = attribute(item, "bound");
    if ((options !== "" && !options.split(/\s+/).includes(option)) || bound === "min" || bound === "max") continue;
    const id = `${field(item, "resourcetype")}/${field(item, "instanceid") || merged.size}`;
    merged.set(id, { ...item, children: [...item.children, ...(merged.get(id)?.children ?? [])] });
  }
  return [...merged.values()];
}

/** The guest finds devices by bus and unit, whatever their order in the file. Kinds of controller stay in the file's order. */
function sortByAddress(devices: readonly Element[], items: readonly Element[]): readonly Element[] {
  const byId = new Map(items.map((item) => [field(item, "instanceid"), item]));
  const located = devices.map((device) => {
    const parent = field(device, "parent") === "" ? undefined : byId.get(field(device, "parent"));
    const [kind, bus] = ["resourcetype", "address"].map((name) => (parent === undefined ? "" : field(parent, name)));
    return { device, kind, bus: Number(bus) || 0, unit: Number(field(device, "addressonparent")) || 0 };
  });
  return [...Map.groupBy(located, ({ kind }) => kind).values()]
    .flatMap((group) => group.toSorted((a, b) => a.bus - b.bus || a.unit - b.unit))
    .map(({ device }) => device);
}

function findBootDisk(disks: readonly Element[], system: Element): Element | undefined {
  const order = findAll(system, "bootordersection").find((section) => attribute(section, "type") === "disk");
  return order && disks.find((item) => field(item, "instanceid") === attribute(order, "instanceid"));
}

/** "ovf:/disk/ID" or "ovf:/file/ID". VirtualBox leaves out "ovf:". */
function readHostResource(item: Element): readonly [kind: string, id: string] {
  const [, kind = "", id = ""] = /^(?:ovf:)?\/*(disk|file)\/(.+)$/.exec(field(item, "hostresource")) ?? [];
  return [kind, id];
}

function readDisk(item: Element, envelope: Envelope): ForeignDisk {
  const [kind, id] = readHostResource(item);
  if (kind === "file") return { file: readFile(id, envelope), bytes: 0 };
  const disk = envelope.disks.get(id);
  const named = field(item, "hostresource") || field(item, "elementname");
  if (kind === "" || disk === undefined) throw cannotImport(`the disk ${named} is not part of the export`);
  if (attribute(disk, "parentref") !== "")
    throw cannotImport(`the disk ${id} holds only the changes to another`, "delete the machine's snapshots, and export it again");
  const file = attribute(disk, "fileref");
  if (file !== "") return { file: readFile(file, envelope), bytes: 0 };
  return { bytes: readQuantity(attribute(disk, "capacity"), attribute(disk, "capacityallocationunits"), envelope) };
}

function findMedium(item: Element, envelope: Envelope): ForeignFile | undefined {
  const [kind, id] = readHostResource(item);
  const file = kind === "disk" ? attribute(envelope.disks.get(id), "fileref") : id;
  return file === "" ? undefined : readFile(file, envelope);
}

function readFile(id: string, { files }: Envelope): ForeignFile {
  const file = files.get(id);
  if (id === "" || file === undefined) throw cannotImport(`the descriptor uses the file ${id}, which its References lack`);
  const isGzipped = attribute(file, "compression") === "gzip";
  return { name: attribute(file, "href"), isGzipped, isChunked: Number(attribute(file, "chunksize")) > 0 };
}

function readNic(item: Element, virtualBoxMac: string | undefined): ForeignNic {
  const network = field(item, "connection");
  return {
    network: /^(?:nat)?$/i.test(network) ? undefined : network,
    mac: field(item, "address") || virtualBoxMac,
    isVirtio: /virtio/i.test(field(item, "resourcesubtype")),
  };
}

/** The amount may name a property. Units are those of DMTF DSP0004, such as "byte * 2^20", or VirtualBox's "MegaBytes". */
function readQuantity(written: string, units: string, { properties }: Envelope): number {
  const amount = written.replace(/^\$\{(.+)\}$/, (_, key: string) => attribute(properties.get(key), "value"));
  const [unit = "", ...factors] = units.replaceAll(/\s/g, "").toLowerCase().split("*");
  const [isKnown, prefix = " "] = /^(?:([kmgt])(?:ilo|ega|iga|era|i)?)?(?:b|bytes?)$|^$/.exec(unit) ?? [];
  const powers = factors.map((factor) => factor.split("^").map(Number)).map(([base = NaN, exponent = 1]) => base ** exponent);
  const quantity = powers.reduce((product, power) => product * power, Number(amount) * 1_024 ** " kmgt".indexOf(prefix));
  if (isKnown !== undefined && quantity > 0 && quantity <= Number.MAX_SAFE_INTEGER) return Math.ceil(quantity);
  throw cannotImport(`the descriptor has a size that cannot be read: "${written}" in "${units}"`);
}
