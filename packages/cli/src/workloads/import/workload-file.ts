/** The workload file for a foreign machine, and what a person should know of it. */
import { hash } from "node:crypto";
import { stringify } from "smol-toml";
import { cannotImport, type ForeignMachine, type ForeignNic } from "./machine.ts";

export interface ImportedDisk {
  /** The converted file, beside the workload file. Undefined: an empty disk. */
  readonly file: string | undefined;
  readonly bytes: number;
  readonly needsUefi: boolean;
}

export interface Description {
  /** The secret that its TPM needs as its key. */
  readonly tpmSecret: string | null;
  readonly text: string;
  readonly notCarriedOver: readonly string[];
  readonly assumed: readonly string[];
  /** The network that an operator must declare before the machine runs. */
  readonly network: { readonly name: string; readonly vlan: number | null } | null;
}

const MiB = 2 ** 20;
const GiB = 2 ** 30;
const spellSize = (bytes: number): string => (bytes % GiB === 0 ? `${bytes / GiB}GiB` : `${Math.ceil(bytes / MiB)}MiB`);

const nameLengthMax = 32;

/**
 * "Büro Server_01" becomes "buro-server-01", and "10 DMZ" becomes "PREFIX-10-dmz". A name that has lost letters ends with a hash,
 * because two port groups under one name would put their machines into one network.
 */
export function toName(text: string, prefix: string): string {
  const plain = text.normalize("NFKD").replaceAll(/\p{M}/gu, "").toLowerCase();
  const words = plain.match(/[a-z\d]+/g) ?? [];
  const name = (/^[a-z]/.test(words[0] ?? "") ? words : [prefix, ...words]).join("-");
  if (name.length <= nameLengthMax && !/[^\P{L}a-z]/u.test(plain)) return name;
  const digest = hash("sha256", plain).slice(0, 5);
  return `${name.slice(0, nameLengthMax - digest.length - 1).replace(/-$/, "")}-${digest}`;
}

function nameNetwork(nic: ForeignNic | undefined): Description["network"] {
  if (nic?.network === undefined) return null;
  const vlan = /^\d{1,4}$/.test(nic.vlan ?? "") ? Number(nic.vlan) : null;
  return { name: toName(vlan === null ? nic.network : `${nic.network}-${vlan}`, "net"), vlan };
}

export function describeMachine(
  machine: ForeignMachine,
  name: string,
  disks: readonly ImportedDisk[],
  cdrom?: string,
): Description {
  const [root, ...further] = disks;
  const [nic, ...furtherNics] = machine.nics;
  if (root === undefined || (root.file ?? cdrom) === undefined) throw cannotImport(`${name} has no disk or CD to boot from`);
  const { cpus = 2, memoryBytes = 2 * GiB, firmware = root.needsUefi ? "uefi" : "bios", tpm = false } = machine;
  const network = nameNetwork(nic);
  const tpmSecret = tpm ? `${name}/tpm` : null;
  const beside = (file: string | undefined): string | undefined => file && `./${file}`;
  const file = {
    name,
    kind: "vm",
    image: beside(root.file),
    cdrom: beside(cdrom),
    cpu: cpus,
    memory: spellSize(memoryBytes),
    firmware,
    ...(machine.secureBoot === true && firmware === "uefi" && { secure_boot: true }),
    ...(tpmSecret !== null && { tpm, tpm_key: `\${secrets:${tpmSecret}}` }),
    // Every system of the last fifteen years has drivers for SATA and e1000e.
    disk_bus: machine.hasVirtioDisks === true ? "virtio" : "sata",
    nic_model: nic?.isVirtio === true ? "virtio" : "e1000e",
    display: true,
    ...(network && { network: { name: network.name, mac: nic?.mac || undefined, address: "dhcp" } }),
    // As long as Proxmox waits. After the default of 30 s a database or Windows would be killed while it shuts down.
    stop: { grace: "3m" },
    // Without a volume at /, a stop would discard what the machine has written.
    volumes: [
      { name: "root", path: "/", size: spellSize(root.bytes) },
      ...further.map((disk, at) => ({ name: `disk${at + 2}`, image: beside(disk.file), size: spellSize(disk.bytes) })),
    ],
  };
  const notCarriedOver = [
    ...(firmware === "uefi" ? ["UEFI's boot entries and keys: the disk boots by \\EFI\\BOOT\\BOOTX64.EFI"] : []),
    ...(tpm ? ["the TPM's content: an encrypted disk will ask for its recovery key"] : []),
    ...furtherNics.map((each) => `the further network card on ${each.network ?? "NAT"}`),
    ...(network !== null && !nic?.mac ? ["the MAC address, which the export lacks"] : []),
    ...machine.left,
  ];
  const assumed = [
    ...(machine.cpus === undefined ? [`cpu = ${cpus}`] : []),
    ...(machine.memoryBytes === undefined ? [`memory = "${file.memory}"`] : []),
    ...(machine.isBootDiskGuessed === true ? [`${machine.disks[0]?.file?.name ?? "the first disk"} boots`] : []),
    ...(machine.firmware === undefined ? [`firmware = "${firmware}", by the disk's partitions`] : []),
  ];
  return { text: stringify(file), notCarriedOver, assumed, network, tpmSecret };
}
