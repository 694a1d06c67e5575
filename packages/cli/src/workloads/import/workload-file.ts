/** The workload file for a foreign machine, and what a person should know of it. */
import { toName } from "@aether/core/internal/workloads/names/to-name";
import { furtherNicsMax } from "@aether/core/internal/workloads/spec/bounds";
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
  /** The network of the first NIC. */
  readonly network: Network | null;
  /** All that an operator must declare before the machine runs. */
  readonly networks: readonly Network[];
}

interface Network {
  readonly name: string;
  readonly vlan: number | null;
}

const MiB = 2 ** 20;
const GiB = 2 ** 30;
const spellSize = (bytes: number): string => (bytes % GiB === 0 ? `${bytes / GiB}GiB` : `${Math.ceil(bytes / MiB)}MiB`);

function nameNetwork(nic: ForeignNic | undefined): Network | null {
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
  if (root === undefined || (root.file ?? cdrom) === undefined) throw cannotImport(`${name} has no disk or CD to boot from`);
  const { cpus = 2, memoryBytes = 2 * GiB, firmware = root.needsUefi ? "uefi" : "bios", tpm = false } = machine;
  const { keys: nicKeys, networks, left: leftOfNics } = convertNics(machine.nics);
  // Every system of the last fifteen years has a driver for SATA.
  const bus = machine.disks[0]?.controller?.bus ?? "sata";
  const tpmSecret = tpm ? `${name}/tpm` : null;
  const beside = (file: string | undefined): string | undefined => file && `./${file}`;
  const file = {
    name,
    kind: "vm",
    image: beside(root.file),
    cdrom: beside(cdrom),
    cpu: cpus,
    cpu_model: machine.cpuModel,
    memory: spellSize(memoryBytes),
    firmware,
    ...(machine.secureBoot === true && firmware === "uefi" && { secure_boot: true }),
    ...(tpmSecret !== null && { tpm, tpm_key: `\${secrets:${tpmSecret}}` }),
    ...(machine.hasLocalClock === true && { clock: "local" }),
    disk_bus: bus,
    display: true,
    ...nicKeys,
    // As long as Proxmox waits. After the default of 30 s a database or Windows would be killed while it shuts down.
    stop: { grace: "3m" },
    // Without a volume at /, a stop would discard what the machine has written. qcow2 takes snapshots on any file system.
    volumes: [
      { name: "root", path: "/", size: spellSize(root.bytes) },
      ...further.map((disk, at) => ({ name: `disk${at + 2}`, image: beside(disk.file), size: spellSize(disk.bytes) })),
    ].map((volume) => ({ ...volume, driver: "qcow2" })),
  };
  const otherControllers = machine.disks.flatMap(({ controller }) => (controller?.bus === bus ? [] : (controller?.name ?? [])));
  const notCarriedOver = [
    ...(firmware === "uefi" ? ["UEFI's boot entries and keys: the disk boots by \\EFI\\BOOT\\BOOTX64.EFI"] : []),
    ...(tpm ? ["the TPM's content: an encrypted disk will ask for its recovery key"] : []),
    ...[...new Set(otherControllers)].map(
      (each) => `the disk controller ${each}: its disks are on ${bus}, and may get other names`,
    ),
    ...leftOfNics,
    ...machine.left,
  ];
  const assumed = [
    ...(machine.cpus === undefined ? [`cpu = ${cpus}`] : []),
    ...(machine.memoryBytes === undefined ? [`memory = "${file.memory}"`] : []),
    ...(machine.isBootDiskGuessed === true ? [`${machine.disks[0]?.file?.name ?? "the first disk"} boots`] : []),
    ...(machine.firmware === undefined ? [`firmware = "${firmware}", by the disk's partitions`] : []),
  ];
  return { text: stringify(file), notCarriedOver, assumed, network: nameNetwork(machine.nics[0]), networks, tpmSecret };
}

/** Every system of the last fifteen years has a driver for e1000e. */
const modelOf = (nic: ForeignNic | undefined): string => (/virtio/i.test(nic?.model ?? "") ? "virtio" : "e1000e");

/** Only a machine's first NIC can be in the private network, which stands for the product's NAT. */
function convertNics([first, ...others]: readonly ForeignNic[]) {
  const network = nameNetwork(first);
  const mac = first?.mac || undefined;
  const further = others.filter((nic) => nic.network !== undefined).slice(0, furtherNicsMax);
  const nics = further.map((nic) => ({
    network: nameNetwork(nic)?.name,
    mac: nic.mac || undefined,
    ...(modelOf(nic) !== modelOf(first) && { model: modelOf(nic) }),
  }));
  const keys = {
    nic_model: modelOf(first),
    ...(network === null ? { mac } : { network: { name: network.name, mac, address: "dhcp" } }),
    ...(nics.length > 0 && { nics }),
  };
  const kept = [first ?? [], further].flat();
  const cardOf = (nic: ForeignNic): string => `NIC on ${nic.network ?? "NAT"}`;
  const otherModels = kept.filter((nic) => !/virtio|^e1000e$|^$/i.test(nic.model)).map(({ model }) => model);
  const left = [
    ...others.filter((nic) => !further.includes(nic)).map((nic) => `the further ${cardOf(nic)} ${nic.mac ?? ""}`.trim()),
    ...kept.filter((nic) => !nic.mac).map((nic) => `the MAC address of the ${cardOf(nic)}, which the export lacks`),
    ...[...new Set(otherModels)].map((model) => `the NIC model ${model}: such a NIC is an e1000e`),
  ];
  const byName = new Map(kept.flatMap((nic) => nameNetwork(nic) ?? []).map((each) => [each.name, each]));
  return { keys, networks: [...byName.values()], left };
}
