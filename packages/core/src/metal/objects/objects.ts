/** The objects that say how machines are installed. With those of enrollment.ts and runtime.ts they are the fleet file's Schema. */
import { labels } from "../../config/toml/keys.ts";
import { RoleName } from "../role/fields.ts";
import { ipText, isInSubnet, lastOf, parseIp, parseSubnet } from "../../kernel/ip.ts";
import {
  choice,
  defaulted,
  list,
  objectName,
  oneFormOf,
  optional,
  required,
  size,
  spelled,
  table,
  tables,
  truth,
  whole,
  withCheck,
  word,
  faultIf,
  type Fault,
} from "./keys.ts";
import { unreadableGuards } from "./disk-guards.ts";
import { diskHints, fromMetal3, nicSelector } from "./traits.ts";

export const ipAddress = spelled((text) => {
  const ip = parseIp(text);
  return ip && ipText(ip);
}, "an IP address");
const subnet = spelled((text) => {
  const parsed = parseSubnet(text);
  return parsed && `${ipText(parsed)}/${parsed.prefix}`;
}, "a subnet with its prefix length");
const domain = word(/^[A-Za-z0-9](?:[A-Za-z0-9.-]{0,251}[A-Za-z0-9])?$/, "a domain name");

const networkKeys = table({
  cards: defaulted(
    nicSelector,
    {},
    '{ speed = ">= 10000" }',
    "A bond takes all NICs that match. Without a bond one is used, with a link if possible.",
  ),
  bond: optional(
    table({
      mode: defaulted(
        choice("active-backup", "802.3ad", "balance-rr", "balance-xor", "balance-tlb", "balance-alb", "broadcast"),
        "active-backup",
        '"802.3ad"',
        "The bonding mode of Linux.",
      ),
      minCards: defaulted(whole(1, 16), 2, "4", "A machine with fewer matching NICs is not installed."),
    }),
    '{ mode = "802.3ad" }',
    "Joins the NICs into one interface.",
  ),
  vlan: optional(whole(1, 4_094), "100", "The address goes on this tagged VLAN."),
  mtu: optional(whole(576, 9_216), "9000", "Of the NICs, the bond and the VLAN."),
  static: optional(
    table({
      subnet: required(subnet, '"10.0.0.0/24"', "IPv4 or IPv6."),
      first: required(ipAddress, '"10.0.0.100"', "The first address that machines are given."),
      last: required(ipAddress, '"10.0.0.199"', "The last one."),
      gateway: optional(ipAddress, '"10.0.0.1"', "The default route. No machine is given this address."),
    }),
    '{ subnet = "10.0.0.0/24", first = "10.0.0.100", last = "10.0.0.199" }',
    "Each machine gets an address of this range. Without it machines use DHCP.",
  ),
  dns: defaulted(list(ipAddress, 3), [], '["10.0.0.1"]', "Name servers."),
  search: defaulted(list(domain, 6), [], '["lab.example"]', "Search domains."),
});
export type Network = typeof networkKeys.schema.Type;
export const network = withCheck(networkKeys, networkFaults);
export const defaultNetwork: Network = { cards: {}, dns: [], search: [] };

const wipe = choice("keep", "metadata", "erase");
export type Wipe = typeof wipe.schema.Type;

const partition = table({
  label: required(
    word(/^[a-z][a-z0-9-]{0,15}$/, "1 to 16 lower-case letters, digits and hyphens"),
    '"data"',
    "Names the partition and its file system.",
  ),
  sizeBytes: optional(size(1), '"100GiB"', "Without it the partition takes the rest of the disk. Only the last one may."),
  filesystem: defaulted(choice("ext4", "swap", "none"), "ext4", '"swap"', "What is made on it."),
  mount: optional(
    word(/^(?:\/[A-Za-z0-9_][\w.-]{0,63}){1,8}$/, "an absolute path of letters, digits and . _ -"),
    '"/srv"',
    "Where the system mounts it.",
  ),
});

const diskPolicyKeys = table({
  root: defaulted(
    diskHints,
    {},
    '{ rotational = false, size = ">= 100" }',
    "Root device hints. Exactly one disk must meet them all.",
  ),
  layout: defaulted(
    table({
      espBytes: defaulted(size(64), "256MiB", '"1GiB"', "The EFI system partition."),
      rootBytes: optional(size(256), '"40GiB"', "The system's partition. Without it, the rest of the disk."),
      partitions: defaulted(
        tables(partition, 8),
        [],
        '[{ label = "data", mount = "/srv" }]',
        "More partitions, after the system's.",
      ),
    }),
    {},
    '{ root = "40GiB" }',
    "The partitions of the root disk. A cloud-init image brings its own.",
  ),
  wipe: defaulted(
    table({
      root: defaulted(
        choice("metadata", "erase"),
        "metadata",
        '"erase"',
        "`metadata` clears partition tables and signatures; `erase` clears every block.",
      ),
      others: defaulted(
        wipe,
        "keep",
        '"metadata"',
        "For the other disks, unless `disks` names them. It never reaches a removable disk.",
      ),
      disks: defaulted(
        tables(
          table({
            match: required(diskHints, "{ rotational = true }", "Hints, as for `root`."),
            wipe: required(wipe, '"erase"', "What is done to them."),
          }),
          16,
        ),
        [],
        '[{ match = { rotational = true }, wipe = "erase" }]',
        "For some of the other disks. The first entry that matches counts.",
      ),
    }),
    {},
    '{ others = "metadata" }',
    "What an installation does to what the disks hold.",
  ),
  protect: defaulted(
    tables(diskHints, 16),
    [],
    '[{ serial = "ZA1B2C3D" }]',
    "A disk that matches one of these is never chosen and never wiped.",
  ),
});
export type DiskPolicy = typeof diskPolicyKeys.schema.Type;
/**
 * `check` is replaced, so that files are also refused for hints that could protect no disk. The Schema must go on accepting those, because
 * logs and backups hold them.
 */
export const diskPolicy = {
  ...withCheck(diskPolicyKeys, layoutFaults),
  check: (policy: DiskPolicy): readonly Fault[] => [
    ...layoutFaults(policy),
    ...policy.protect.flatMap((hints, at) => unreadableGuards(hints, ["protect", at])),
    ...policy.wipe.disks.flatMap((entry, at) =>
      entry.wipe === "keep" ? unreadableGuards(entry.match, ["wipe", "disks", at, "match"]) : [],
    ),
  ],
  aliases: { rootDeviceHints: { key: "root", entry: fromMetal3 } },
};
export type DiskLayout = DiskPolicy["layout"];
export const defaultDiskPolicy: DiskPolicy = {
  root: {},
  layout: { espBytes: 256 * 2 ** 20, partitions: [] },
  wipe: { root: "metadata", others: "keep", disks: [] },
  protect: [],
};

/** The `digest` that stands for "whatever the artifact is when this file is applied". Applying replaces it, so no row holds it. */
export const unpinned = "current";

export const systemForms = {
  image: table({
    driver: required(choice("image"), '"image"', "Writes an image that the cluster holds as an artifact."),
    artifact: required(
      word(/^[A-Za-z0-9][\w.+~-]{0,127}(?::[A-Za-z0-9][\w.+~-]{0,127})?$/, "NAME or NAME:VERSION"),
      '"debian:12"',
      "As `aether artifact list` shows it.",
    ),
    digest: defaulted(
      word(/^(?:sha256:[0-9a-f]{64}|current)$/, "sha256: and 64 hex digits, or current"),
      unpinned,
      '"current"',
      "The bytes that are installed. `aether apply` pins `current` to the artifact's digest.",
    ),
    contents: defaulted(
      choice("aether", "cloud-init"),
      "aether",
      '"cloud-init"',
      "Aether's own Debian system, or a whole disk with cloud-init, raw or qcow2, such as Ubuntu's.",
    ),
  }),
  nixos: table({
    driver: required(choice("nixos"), '"nixos"', "Installs a NixOS configuration. It has not been tried on a machine."),
    flake: required(
      word(/^[A-Za-z0-9/][\w.+~:/@?&=%-]{0,511}$/, "a flake reference without #"),
      '"github:example/fleet"',
      "The flake.",
    ),
    attribute: required(word(/^[A-Za-z_][\w-]{0,127}$/, "a Nix identifier"), '"worker"', "A name in its `nixosConfigurations`."),
  }),
};
const system = oneFormOf("driver", systemForms);
export type System = typeof system.schema.Type;

const sshKey = word(
  /^(?:ssh|ecdsa|sk)-[a-z0-9@.-]{1,60} [A-Za-z0-9+/]{16,2800}={0,2}(?: [^\p{C}\p{Zl}\p{Zp}]{1,200})?$/u,
  "a public key as in authorized_keys, without options",
);

export const systemKey = required(system, '{ driver = "image", artifact = "debian:12" }', "The operating system.");

export const installProfile = table({
  system: systemKey,
  diskPolicy: optional(objectName, '"ssd"', "Without one a machine must have exactly one disk."),
  network: optional(objectName, '"lab"', "Without one a machine uses DHCP on one NIC."),
  sshKeys: defaulted(
    list({ ...sshKey, read: (written) => (typeof written === "string" ? written.trim() : written) }, 16),
    [],
    '["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA ada"]',
    "Who may log in to the installed system.",
  ),
});
export type InstallProfile = typeof installProfile.schema.Type;

export const roleName = {
  schema: RoleName,
  rule: "the name of a role, as `aether bundle list` shows it",
  json: { type: "string" },
};

const testDepth = choice("quick", "full", "off");

export const nodeClass = table({
  profile: optional(objectName, '"debian"', "What its machines are installed with. Without one they can only be adopted."),
  labels: defaulted(labels, {}, '{ disk = "ssd" }', "Its machines' nodes get them when they are assigned."),
  roleBundle: optional(roleName, '"gnb"', "Its nodes install this role's bundle from the depot, unless they have one."),
  removeRoleBundle: optional(
    roleName,
    '"old-gnb"',
    "Its nodes remove this role's bundle from their hosts, unless they are given the role.",
  ),
  runsWorkloads: defaulted(truth, true, "false", "With false its nodes bid for nothing, and what runs there is moved away."),
  minimum: defaulted(
    table({
      cpus: optional(whole(1, 65_536), "8", "Logical processors."),
      memoryBytes: optional(size(1), '"32GiB"', "Memory. The machine's is rounded up to whole GiB."),
      disks: optional(whole(1, 128), "2", "Disks that are not removable."),
      nics: optional(whole(1, 64), "2", "NICs."),
    }),
    {},
    '{ cpus = 8, memory = "32GiB" }',
    "A machine with less is not given the class.",
  ),
  tests: optional(
    table({
      memory: defaulted(
        testDepth,
        "quick",
        '"full"',
        "`quick` tests a quarter of the free memory, up to 4 GiB; `full` nearly all.",
      ),
      disks: defaulted(testDepth, "quick", '"full"', "`quick` reads 64 places of each disk; `full` every block. Neither writes."),
      links: defaulted(truth, true, "false", "Whether the NICs of its network are tested."),
      linkSpeed: optional(whole(1, 10_000_000), "10000", "In Mbit/s. A slower link fails."),
    }),
    '{ memory = "full", link_speed = 10000 }',
    "The [hardware tests](../guides/metal/hardware-tests.md) of a new machine. Without it: the quick ones, if its image has them.",
  ),
  onHardwareChange: defaulted(
    choice("reinspect", "accept"),
    "reinspect",
    '"accept"',
    "`reinspect` sends a machine that is not yet installed back to the rules, and flags an installed one. `accept` only records the change.",
  ),
});
export type NodeClass = typeof nodeClass.schema.Type;

/** Whether a machine may have the address. In IPv4 the first and the last are the network and broadcast addresses, up to /30. */
export function isHostAddress(address: string, subnetText: string): boolean {
  const ip = parseIp(address);
  const net = parseSubnet(subnetText);
  if (ip === null || net === null || !isInSubnet(ip, net)) return false;
  return net.bits === 128 || net.prefix > 30 || (ip.value !== net.value && ip.value !== lastOf(net));
}

function networkFaults({ static: range, mtu = 1_500 }: Network): readonly Fault[] {
  if (range === undefined) return [];
  const first = parseIp(range.first);
  const last = parseIp(range.last);
  const outside = (["first", "last", "gateway"] as const).flatMap((key) => {
    const address = range[key];
    const isLinkLocalGateway = key === "gateway" && first?.bits === 128 && address?.startsWith("fe80:") === true;
    const isWrong = address !== undefined && !isHostAddress(address, range.subnet) && !isLinkLocalGateway;
    return faultIf(
      isWrong,
      ["static", key],
      `${address} is no address for a host in ${range.subnet}`,
      "change it, or the subnet",
    );
  });
  if (outside.length > 0 || first === null || last === null) return outside;
  return [
    ...faultIf(last.value < first.value, ["static", "last"], "last is below first", "swap them"),
    ...faultIf(first.bits === 128 && mtu < 1_280, ["mtu"], "IPv6 needs an MTU of at least 1280", "raise it"),
  ];
}

function layoutFaults({ layout: { rootBytes, partitions } }: DiskPolicy): readonly Fault[] {
  const noRoom = rootBytes === undefined && partitions.length > 0;
  return [
    ...faultIf(
      noRoom,
      ["layout", "partitions"],
      "the system takes the whole disk, so no partition fits",
      'add to layout: root = "40GiB"',
    ),
    ...partitions.flatMap(({ label, sizeBytes, filesystem, mount }, at) => {
      const earlier = partitions.slice(0, at);
      const path = ["layout", "partitions", at];
      return [
        ...faultIf(
          sizeBytes === undefined && at < partitions.length - 1,
          path,
          "only the last partition may take the rest",
          "give it a size",
        ),
        ...faultIf(
          /^(?:esp|root|cidata|aether.*)$/.test(label) || earlier.some((other) => other.label === label),
          [...path, "label"],
          `the label ${label} is taken`,
          "choose another",
        ),
        ...faultIf(
          mount !== undefined && filesystem !== "ext4",
          [...path, "mount"],
          "only ext4 can be mounted",
          "leave mount out",
        ),
        ...faultIf(
          mount !== undefined && earlier.some((other) => other.mount === mount),
          [...path, "mount"],
          `${mount} is mounted twice`,
          "choose another path",
        ),
        ...faultIf(
          systemFolders.test(mount ?? ""),
          [...path, "mount"],
          `an empty partition at ${mount} would hide the system's files`,
          "choose a path such as /srv or /var/lib/data",
        ),
      ];
    }),
  ];
}

/** Where no partition may be mounted: at or below the folders of the first group, or exactly at those of the second. */
const systemFolders =
  /^\/(?:(?:bin|boot|dev|efi|etc|lib|lib64|opt\/aether|proc|root|run|sbin|sys|usr)(?:\/|$)|(?:opt|var|var\/lib|var\/lib\/aether-agent)$)/;
