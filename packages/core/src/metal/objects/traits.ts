/**
 * Selectors: tables of conditions on a disk, a NIC or a whole machine. A trait is one key of such a table, and says which fact it reads.
 * hardware/expression.ts has the syntax of a condition.
 */
import * as Schema from "effect/Schema";
import { expressionCharsMax, meets, parseExpression, type Expression, type FactType } from "../hardware/expression.ts";
import { normaliseIdentity, realMac } from "../hardware/identity.ts";
import { memoryGiB } from "../hardware/facts.ts";
import type { Disk, MachineInventory, Nic } from "../hardware/inventory.ts";
import { fileKeyOf, optional, table, truth, type Key, type StoredOf, type Value } from "./keys.ts";

type Fact = string | number | boolean | null | undefined | readonly string[];

interface Trait<T, A> extends Key<A, true> {
  readonly factType: FactType;
  readonly of: (thing: T) => Fact;
}
type Traits<T> = Readonly<Record<string, Trait<T, string> | Trait<T, boolean>>>;

/** In a file a list stands for <or>, and a number for equality. */
export function condition(type: FactType): Value<string> {
  const fault = (text: unknown): string | undefined => {
    if (typeof text !== "string") return undefined;
    if (text.length > expressionCharsMax || /\p{C}/u.test(text))
      return `a condition is one line of at most ${expressionCharsMax} characters`;
    const parsed = parseExpression(text, type);
    return typeof parsed === "string" ? parsed : undefined;
  };
  const plain = (item: unknown) => (type === "number" && typeof item === "number" ? String(item) : item);
  const one = type === "number" ? { type: ["string", "number"] } : { type: "string" };
  return {
    schema: Schema.String.check(Schema.makeFilter(fault)),
    rule: type === "number" ? "a condition on a number" : "a condition on text",
    json: { anyOf: [one, { type: "array", items: one, minItems: 1 }] },
    read: (written) => {
      const items = Array.isArray(written) ? written.map(plain) : null;
      return items?.every((item) => typeof item === "string") === true ? `<or> ${items.join(" <or> ")}` : plain(written);
    },
    fault,
  };
}

const trait =
  <A>(value: Value<A>, factType: FactType) =>
  <T>(of: (thing: T) => Fact, example: string, doc: string): Trait<T, A> => ({ ...optional(value, example, doc), factType, of });
const text = trait(condition("text"), "text");
const number = trait(condition("number"), "number");

/** Reads the words that OpenStack Ironic accepts for true and false. Anything else is returned as it is. */
const parseBoolean = (written: unknown): unknown => {
  const trimmed = typeof written === "string" || typeof written === "number" ? String(written).trim() : "";
  return /^(?:1|t|true|on|y|yes)$/i.test(trimmed) || (/^(?:0|f|false|off|n|no)$/i.test(trimmed) ? false : written);
};
const flag = trait({ ...truth, json: { type: ["boolean", "string", "integer"] }, read: parseBoolean }, "text");

const macCondition = condition("text");
/** A MAC address written with hyphens or with dots. It is stored with colons. */
const anyMac = /\b[0-9a-f]{2}(?:-[0-9a-f]{2}){5}\b|\b[0-9a-f]{4}(?:\.[0-9a-f]{4}){2}\b/gi;
const withColons = (read: unknown) =>
  typeof read === "string" ? read.replaceAll(anyMac, (found) => realMac(found) ?? found) : read;
const mac = trait({ ...macCondition, read: (written) => withColons(macCondition.read?.(written)) }, "text");

const sizeCondition = condition("number");
const zeroFault = (read: unknown) =>
  typeof read === "string" && /^(?:== ?)?0+$/.test(read.trim()) ? "no disk has the size 0" : undefined;
const diskSize = trait(
  {
    ...sizeCondition,
    schema: sizeCondition.schema.check(Schema.makeFilter(zeroFault)),
    fault: (read) => sizeCondition.fault?.(read) ?? zeroFault(read),
  },
  "number",
);

export const diskTraits = {
  model: text((disk: Disk) => disk.model, '"<in> samsung"', "The disk's model."),
  vendor: text((disk: Disk) => disk.vendor, '"ATA"', "Its vendor."),
  serial: text((disk: Disk) => disk.serial, '"S4EWNX0R123456"', "Its serial number."),
  size: diskSize((disk: Disk) => Math.floor(disk.bytes / 2 ** 30), '">= 100"', "In GiB, rounded down."),
  wwn: text((disk: Disk) => disk.wwn, '"0x5000c500a1b2c3d4"', "Its World Wide Name."),
  wwnWithExtension: text(
    (disk: Disk) => disk.wwnWithExtension,
    '"0x6d0946606f6a1e002a5b7c8d9e0f1122"',
    "The WWN with the vendor's extension.",
  ),
  wwnVendorExtension: text((disk: Disk) => disk.wwnVendorExtension, '"0x2a5b7c8d9e0f1122"', "The extension alone."),
  rotational: flag((disk: Disk) => disk.rotational, "false", "False for an SSD."),
  hctl: text((disk: Disk) => disk.hctl, '"1:0:0:0"', "Its SCSI address. It may differ at the next boot."),
  byPath: text((disk: Disk) => disk.byPath, '"/dev/disk/by-path/pci-0000:00:1f.2-ata-1"', "Where it is plugged in."),
  name: text((disk: Disk) => disk.name, '"/dev/sda"', "The kernel's name. It may differ at the next boot."),
  transport: text((disk: Disk) => disk.transport, '"nvme"', "Its transport: nvme, sata, scsi, virtio, usb."),
};

export const nicTraits = {
  mac: mac((nic: Nic) => nic.mac, '"<glob> 3c:ec:ef:*"', "The NIC's address."),
  name: text((nic: Nic) => nic.name, '"eth0"', "The installer's name for it. It may differ at the next boot."),
  driver: text((nic: Nic) => nic.driver, '"ixgbe"', "Its kernel driver."),
  pciAddress: text((nic: Nic) => nic.pciAddress, '"0000:03:00.0"', "Where it is plugged in."),
  carrier: flag((nic: Nic) => nic.carrier, "true", "Whether its link is up."),
  speed: number((nic: Nic) => nic.speedMbps, '">= 10000"', "In Mbit/s."),
  address: text((nic: Nic) => nic.addresses, '"<in-net> 10.0.0.0/24"', "An address that it had during the inspection."),
  switch: text(({ lldp }: Nic) => lldp?.systemName, '"<glob> tor-r1-*"', "The switch's name, by LLDP."),
  switchId: mac(({ lldp }: Nic) => lldp?.chassisId, '"11:22:33:aa:bb:cc"', "The switch's chassis id, by LLDP."),
  port: text(({ lldp }: Nic) => lldp?.portId, '"Ethernet12"', "The switch's port, by LLDP."),
  vlan: number(
    ({ lldp }: Nic) => lldp && [lldp.vlanId ?? "", ...lldp.vlans.map(({ id }) => id)].map(String),
    "102",
    "A VLAN of the port, by LLDP.",
  ),
};

type Machine = MachineInventory;
export const machineTraits = {
  uuid: text(
    (machine: Machine) => normaliseIdentity(machine.identity).uuid,
    '"<glob> 4c4c4544-*"',
    "The system's UUID. A placeholder counts as empty.",
  ),
  serial: text(
    (machine: Machine) => normaliseIdentity(machine.identity).serial,
    '["A100", "A101"]',
    "Its serial number. A placeholder counts as empty.",
  ),
  mac: mac(({ identity }: Machine) => identity.macs, '"52:54:00:12:34:56"', "The address of one of its NICs."),
  vendor: text(({ dmi }: Machine) => dmi.vendor, '"Supermicro"', "The manufacturer, by DMI."),
  product: text(({ dmi }: Machine) => dmi.product, '"<in> R650"', "The product's name."),
  family: text(({ dmi }: Machine) => dmi.family, '"PowerEdge"', "The product's family."),
  sku: text(({ dmi }: Machine) => dmi.sku, '"0A1B"', "The product's SKU."),
  boardVendor: text(({ dmi }: Machine) => dmi.boardVendor, '"ASRock"', "The mainboard's manufacturer."),
  boardName: text(({ dmi }: Machine) => dmi.boardName, '"X570D4U"', "The mainboard's name."),
  boardSerial: text(({ dmi }: Machine) => dmi.boardSerial, '"M80-1234"', "The mainboard's serial number."),
  chassisSerial: text(({ dmi }: Machine) => dmi.chassisSerial, '"12345"', "The chassis's serial number."),
  assetTag: text(({ dmi }: Machine) => dmi.assetTag, '"<glob> rack-1-*"', "The chassis's asset tag."),
  architecture: text(({ cpu }: Machine) => cpu.architecture, '"x86_64"', "As `uname -m` prints it."),
  cpuModel: text(({ cpu }: Machine) => cpu.model, '"<in> epyc"', "The processor's model."),
  cpus: number(({ cpu }: Machine) => cpu.count, '">= 16"', "Logical processors."),
  cpuFlags: text(({ cpu }: Machine) => cpu.flags, '"<all-in> aes avx2"', "The flags of /proc/cpuinfo."),
  memory: number(memoryGiB, '">= 64"', "In GiB, rounded up."),
  bootMode: text(({ firmware }: Machine) => firmware.mode, '"uefi"', "uefi or bios."),
  secureBoot: flag(({ firmware }: Machine) => firmware.secureBoot, "false", "Whether Secure Boot is on."),
  firmwareVersion: text(({ firmware }: Machine) => firmware.version, '"s>= 2.4"', "The firmware's version."),
};

/**
 * Translates a hint of Metal3 (https://book.metal3.io/bmo/root_device_hints) into our key and condition. Metal3 has no operators, and its
 * model and vendor match a part of the text.
 */
export function fromMetal3(name: string, written: unknown): readonly [string, unknown] {
  const after = (operator: string) =>
    typeof written === "string" || typeof written === "number" ? `${operator} ${written}` : written;
  if (name === "deviceName") return [String(written).startsWith("/dev/disk/by-path/") ? "by_path" : "name", after("s==")];
  if (name === "minSizeGigabytes") return ["size", after(">=")];
  if (name === "model" || name === "vendor") return [name, after("<in>")];
  if (name === "serialNumber") return ["serial", after("s==")];
  return /^(?:hctl|wwn|wwnWithExtension|wwnVendorExtension)$/.test(name) ? [fileKeyOf(name), after("s==")] : [name, written];
}

export const diskHints = table(diskTraits);
export type DiskHints = StoredOf<typeof diskTraits>;
export const nicSelector = table(nicTraits);

/** The result of testing one condition on one disk, NIC or machine. */
export interface Check {
  /** As in the file. */
  readonly trait: string;
  readonly wanted: string;
  readonly found: string;
  readonly met: boolean;
}

export const checkText = ({ trait: name, wanted, found }: Check): string => `${name} is ${found}, wanted ${wanted}`;

/** Keys of the selector that are no traits are passed over. */
export const evaluateSelector = <T>(traits: Traits<T>, selector: object, thing: T): readonly Check[] =>
  compileSelector(traits, selector).map(({ name, wanted, factsOf, expression }) => {
    const facts = factsOf(thing).filter((fact) => fact !== "");
    const found = facts.length === 0 ? "unknown" : `${facts.slice(0, 4).join(", ")}${facts.length > 4 ? ", …" : ""}`;
    return { trait: fileKeyOf(name), wanted, found, met: meets(expression, facts) };
  });

export const selects = <T>(traits: Traits<T>, selector: object, thing: T): boolean =>
  compileSelector(traits, selector).every(({ factsOf, expression }) => meets(expression, factsOf(thing)));

interface Test {
  readonly name: string;
  readonly wanted: string;
  readonly expression: Expression;
  readonly factsOf: (thing: unknown) => readonly string[];
}

/** Rows never change in place, so a selector is parsed once. */
const parsed = new WeakMap<object, readonly Test[]>();

function compileSelector<T>(traits: Traits<T>, selector: object): readonly Test[] {
  const tests =
    parsed.get(selector) ??
    Object.entries(selector).flatMap(([name, value]): Test[] => {
      const known = traits[name];
      if (known === undefined) return [];
      const factsOf = (thing: unknown) => [known.of(thing as T) ?? ""].flat().map(String);
      return [{ name, wanted: String(value), expression: checked(String(value), known.factType), factsOf }];
    });
  parsed.set(selector, tests);
  return tests;
}

/** Parses a stored condition. Its Schema has accepted it, so a fault throws. */
export function checked(written: string, type: FactType): Expression {
  const expression = parseExpression(written, type);
  if (typeof expression === "string") throw new Error(`the stored condition ${JSON.stringify(written)} is wrong: ${expression}`);
  return expression;
}
