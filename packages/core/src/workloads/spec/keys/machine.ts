/** The keys and sections of a workload file that only a virtual machine has. */
import * as Schema from "effect/Schema";
import { key } from "../../../config/toml/keys.ts";
import { listOf, matching, text } from "../../../kernel/fields.ts";
import { privateField } from "../../../kernel/private-fields.ts";
import { furtherNicsMax } from "../bounds.ts";
import {
  field,
  free,
  holdsSecrets,
  mergedInto,
  notStored,
  operatorsByRule,
  operatorsOnly,
  optional,
  pinnedField,
  storedFields,
  withinPolicy,
  type WorkloadKeys,
  type WorkloadSection,
} from "./declaration.ts";
import { ArtifactFile, Name, SecretReference, UnicastMac, WantedAddress } from "./stored-values.ts";
import * as is from "./values.ts";

/** A comma would begin a further option of QEMU. */
const CpuModel = matching(/^[A-Za-z0-9][\w.-]{0,63}$/, "the name of a CPU model");

export const machineKeys = {
  engine: {
    ...key(is.choice("qemu", "firecracker"), '"qemu"', "qemu", "The hypervisor."),
    stored: field("template.vm.engine", Schema.Literals(["qemu", "firecracker"])),
    tenants: free,
  },
  machine: {
    ...key(is.choice("q35", "microvm"), '"microvm"', "q35", "QEMU's machine type."),
    stored: field("template.vm.machine", Schema.Literals(["q35", "microvm"])),
    tenants: free,
  },
  kernel: {
    ...key(is.location, '"./vmlinuz"', "the image boots by itself", "Firecracker and microvm need one."),
    stored: pinnedField("template.vm.kernel", optional(ArtifactFile)),
    tenants: free,
  },
  initrd: {
    ...key(is.location, '"./initrd.img"', "none", "The kernel's initial RAM disk."),
    stored: pinnedField("template.vm.initrd", optional(ArtifactFile)),
    tenants: free,
  },
  kernel_args: {
    ...key(is.textValue(2_048), '"root=/dev/vda1"', "none", "Added to the kernel's command line."),
    stored: field("template.vm.kernelArgs", optional(text(2_048))),
    tenants: free,
  },
  balloon: {
    ...key(is.truth, "true", "false", "Adds a memory balloon, so that the pool may overcommit its memory."),
    stored: field("template.vm.balloon", Schema.Boolean),
    tenants: free,
  },
  firmware: {
    ...key(
      is.choice("bios", "uefi"),
      '"uefi"',
      "uefi with `secure_boot`, else bios",
      "UEFI's variables last with the root disk.",
    ),
    stored: field("template.vm.firmware", optional(Schema.Literal("uefi")), { omitted: "bios" }),
    tenants: free,
  },
  secure_boot: {
    ...key(is.truth, "true", "false", "UEFI starts only what is signed. Microsoft's keys are enrolled."),
    stored: field("template.vm.secureBoot", optional(Schema.Literal(true)), { omitted: false }),
    tenants: free,
  },
  tpm: {
    ...key(is.truth, "true", "false", "Adds a TPM 2.0, whose state lasts with the root disk. It needs `tpm_key`."),
    stored: field("template.vm.tpm", optional(Schema.Literal(true)), { omitted: false }),
    tenants: free,
  },
  /** This key needs no level of its own, because the rules refuse it without `tpm`. */
  tpm_key: {
    ...key(
      is.value(SecretReference, "a reference to a secret"),
      '"${secrets:office/tpm}"',
      "none",
      "It encrypts the TPM's state, and cannot change. Keep a copy outside the cluster.",
    ),
    secret: true,
    stored: field("template.vm.tpmKey", optional(SecretReference)),
    tenants: free,
  },
  cdrom: {
    ...key(is.location, '"./install.iso"', "none", "An ISO file in a CD drive. It boots if the root disk does not."),
    stored: pinnedField("template.vm.cdrom", optional(ArtifactFile)),
    tenants: free,
  },
  disk_bus: {
    ...key(is.choice("virtio", "scsi", "sata"), '"sata"', "virtio", "How the disks are attached. `scsi` is virtio-scsi."),
    stored: field("template.vm.diskBus", optional(Schema.Literals(["sata", "scsi"])), { omitted: "virtio" }),
    tenants: free,
  },
  nic_model: {
    ...key(is.choice("virtio", "e1000e"), '"e1000e"', "virtio", "The model of the NICs."),
    stored: field("template.vm.nicModel", optional(Schema.Literal("e1000e")), { omitted: "virtio" }),
    tenants: free,
  },
  mac: {
    ...key(
      is.mac,
      '"08:00:27:01:02:03"',
      "one that derives from the instance's name",
      "Of the NIC of a machine without `[network]`.",
    ),
    stored: field("template.vm.mac", optional(UnicastMac)),
    tenants: operatorsOnly("a MAC address of its choice"),
  },
  cpu_model: {
    ...key(
      is.value(CpuModel, "the name of a CPU model"),
      '"x86-64-v2-AES"',
      "host",
      "The [CPU that the guest sees](../guides/workloads/vm-devices.md#a-cpu-for-unlike-nodes), so that it can migrate between unlike nodes.",
    ),
    stored: field("template.vm.cpuModel", optional(CpuModel), { omitted: "host" }),
    tenants: free,
  },
  clock: {
    ...key(
      is.choice("utc", "local"),
      '"local"',
      "utc",
      "The hardware clock at the start. `local` is the node's local time, as Windows expects.",
    ),
    stored: field("template.vm.clock", optional(Schema.Literal("local")), { omitted: "utc" }),
    tenants: free,
  },
  display: {
    ...key(is.truth, "true", "true with `cdrom`, else false", "Adds a screen and a pointer for `aether workload console`."),
    stored: field("template.vm.display", optional(Schema.Literal(true)), { omitted: false }),
    tenants: free,
  },
  root_disk: {
    ...key(
      is.choice("kept", "temporary"),
      '"temporary"',
      "kept; for a job, temporary",
      "A [kept root disk](../guides/workloads/vm-disks.md) is a volume. A temporary one is discarded at each stop, update and move.",
    ),
    stored: field("rootDisk", optional(Schema.Literal("temporary")), { omitted: "kept" }),
    tenants: free,
    feature: "keptRootDisks",
  },
  on_drain: {
    ...key(
      is.choice("auto", "migrate", "stop"),
      '"migrate"',
      "auto",
      "If it cannot [migrate](../guides/workloads/migration.md), `migrate` waits, and so does `auto`, with exceptions. `stop` stops it.",
    ),
    stored: field("onDrain", optional(Schema.Literals(["migrate", "stop"])), { omitted: "auto" }),
    tenants: withinPolicy('as "migrate" needs the grant of stay'),
  },
} satisfies WorkloadKeys;

const cloudInitKeys = {
  user_data: {
    ...key(is.textValue(65_536), String.raw`"#cloud-config\npackages: [nginx]"`, "none", "The user data."),
    ...holdsSecrets,
    stored: field("userData", optional(privateField("text", text(65_536)))),
    tenants: free,
  },
  source: {
    ...key(is.location, '"./user-data.yaml"', "none", "A file on your computer to read `user_data` from."),
    stored: notStored,
    tenants: free,
  },
  network_config: {
    ...key(is.textValue(16_384), '"version: 2"', "none", "The network configuration."),
    stored: field("networkConfig", optional(privateField("text", text(16_384)))),
    tenants: free,
  },
} satisfies WorkloadKeys;

const networkKeys = {
  name: {
    ...key(is.name, '"lan"', null, "A network that an operator has declared with `aether workload network set`."),
    stored: field("name", Name, { default: "" }),
    tenants: withinPolicy(),
  },
  mac: {
    ...key(is.mac, '"00:50:56:9a:01:02"', "a random one, which the instance keeps", "For a workload with one instance."),
    stored: field("mac", optional(UnicastMac)),
    tenants: operatorsByRule(),
  },
  address: {
    ...key(
      is.value(WantedAddress, '"dhcp" or an IPv4 address'),
      '"192.168.1.50"',
      "a free one of the network's range; dhcp if it has none",
      "`dhcp` asks the site's server. An address is for a workload with one instance.",
    ),
    stored: field("address", optional(WantedAddress)),
    tenants: withinPolicy("within the network's range"),
  },
} satisfies WorkloadKeys;

/** No filter stands between such a NIC and its network. */
const noFurtherNics = operatorsOnly("further NICs");

const furtherNicKeys = {
  network: {
    ...key(is.name, '"dmz"', null, "A network that an operator has declared."),
    stored: field("network", Name, { default: "" }),
    tenants: noFurtherNics,
  },
  mac: { ...networkKeys.mac, tenants: noFurtherNics },
  model: {
    ...key(is.choice("virtio", "e1000e"), '"e1000e"', "that of `nic_model`", "The model of this NIC."),
    stored: field("model", optional(Schema.Literals(["virtio", "e1000e"]))),
    tenants: noFurtherNics,
  },
} satisfies WorkloadKeys;

const WantedNic = Schema.Struct(storedFields(networkKeys));
export type WantedNic = typeof WantedNic.Type;

export const machineSections = {
  cloud_init: {
    doc: "The NoCloud seed of a machine.",
    keys: cloudInitKeys,
    stored: mergedInto("template.vm"),
  } satisfies WorkloadSection,
  network: {
    doc: "Gives a machine a [bridged NIC](../guides/workloads/vm-networks.md) in place of its private network.",
    keys: networkKeys,
    stored: field("template.vm.network", optional(WantedNic)),
  } satisfies WorkloadSection,
  nics: {
    doc: "[Further NICs](../guides/workloads/vm-networks.md#further-nics) of a machine, each bridged. The guest gets their addresses by itself.",
    entriesMax: furtherNicsMax,
    keys: furtherNicKeys,
    stored: field("template.vm.nics", optional(listOf(Schema.Struct(storedFields(furtherNicKeys)), furtherNicsMax)), {
      omitted: [],
    }),
  } satisfies WorkloadSection,
};
