/** The keys and sections of a workload file that only a container has. */
import * as Schema from "effect/Schema";
import { key } from "../../../config/toml/keys.ts";
import { between, listOf, matching, text } from "../../../kernel/fields.ts";
import { privateField } from "../../../kernel/private-fields.ts";
import {
  Capability,
  CdiName,
  ContainerGroup,
  DevicePath,
  DroppedCapability,
  HostName,
  SysctlValue,
  Ulimits,
} from "../container.ts";
import {
  field,
  free,
  notStored,
  operatorsOnly,
  optional,
  pinnedField,
  storedFields,
  withinPolicy,
  type WorkloadKeys,
  type WorkloadSection,
} from "./declaration.ts";
import { ArtifactFile, Name, Path, Permissions, Words } from "./stored-values.ts";
import * as is from "./values.ts";

export const PeerGroup = matching(/^[a-z0-9][a-z0-9-]{0,62}$/, "up to 63 small letters, digits and -");
/** Each is a group of its address, which has at most 48. */
export const networksMax = 8;
/** The kernel takes no longer name. */
export const OwnName = matching(/^(?!localhost$|__proto__$)\w[\w.-]{0,63}$/, "up to 64 letters, digits and _ . -");
const IpText = matching(/^[\da-f.:]{2,45}$/i, "an IP address");
const ExtraHost = Schema.Union([Schema.Literal("node"), IpText]);

const capabilities = (item: Schema.Codec<string>) =>
  is.value(listOf(item, 48), "a list of capabilities, in capitals and without CAP_");
const device = is.value(DevicePath, "a path below /dev, without colons");
const needsGrant = "Only in an application with [that grant](../guides/workloads/container-privileges.md#host-access).";
const inContainer = "An absolute path in the container.";

export const containerKeys = {
  args: {
    ...key(
      is.inInstance(is.value(listOf(text(16_384), 256), "a list of at most 256 texts")),
      '["--port", "8000"]',
      "the image's `CMD`",
      "Arguments for the image's `ENTRYPOINT`. Not together with `command`.",
    ),
    stored: field("template.container.args", optional(privateField("arguments", Words)), { omitted: [] }),
    tenants: free,
  },
  working_dir: {
    ...key(is.path, '"/srv/app"', "the image's own", "Where it starts. A folder that the image lacks is made."),
    stored: field("template.container.workingDir", optional(Path)),
    tenants: free,
  },
  hostname: {
    ...key(
      is.value(OwnName, "up to 64 letters, digits and _ . -"),
      '"mail.example.com"',
      "its instance's name",
      "The host name that it sees. With `host_network` it sees its node's.",
    ),
    stored: field("template.container.hostname", optional(OwnName)),
    tenants: free,
  },
  read_only_root: {
    ...key(is.truth, "true", "`false`", "It can write only to volumes, mounts, tmpfs, /tmp, /var/tmp and /run."),
    stored: field("template.container.readOnlyRoot", optional(Schema.Literal(true)), { omitted: false }),
    tenants: free,
  },
  capabilities: {
    ...key(capabilities(Capability), '["NET_ADMIN"]', "the usual ones", "Further capabilities of Linux."),
    stored: field("template.container.capabilities", optional(listOf(Capability, 48)), { omitted: [] }),
    tenants: withinPolicy(),
  },
  drop_capabilities: {
    ...key(capabilities(DroppedCapability), '["ALL"]', "none", "Taken away before `capabilities` are added."),
    stored: field("template.container.dropCapabilities", optional(listOf(DroppedCapability, 48)), { omitted: [] }),
    tenants: free,
  },
  sysctls: {
    ...key(
      is.textTable(SysctlValue, "a table of numbers and words, with its names in quotes"),
      '{ "net.core.somaxconn" = 1024 }',
      "none",
      "Kernel settings of its own network and IPC namespaces.",
    ),
    stored: field("template.container.sysctls", optional(Schema.Record(Schema.String, SysctlValue)), { omitted: {} }),
    tenants: withinPolicy(),
  },
  ulimits: {
    ...key(
      is.value(Ulimits, "a table of whole numbers, or of tables with soft and hard"),
      "{ memlock = -1, nofile = { soft = 4096, hard = 65536 } }",
      "the usual ones",
      "Limits of its processes, in the units of setrlimit(2). -1 is no limit.",
    ),
    stored: field("template.container.ulimits", optional(Ulimits), { omitted: {} }),
    tenants: operatorsOnly("ulimits"),
  },
  groups: {
    ...key(
      is.value(listOf(ContainerGroup, 32), "a list of at most 32 names or numbers of groups, in quotes"),
      '["video", "109"]',
      "none",
      "Further groups of its user. A name must be in the image's `/etc/group`.",
    ),
    stored: field("template.container.groups", optional(listOf(ContainerGroup, 32)), { omitted: [] }),
    tenants: free,
  },
  no_new_privileges: {
    ...key(is.truth, "true", "`false`", "No program in it gains rights by its setuid bit or its file's capabilities."),
    stored: field("template.container.noNewPrivileges", optional(Schema.Literal(true)), { omitted: false }),
    tenants: free,
    feature: "noNewPrivileges",
  },
  /** A CDI file can also mount the node's folders and run its programs, so a tenant's grant of devices does not cover these. */
  cdi_devices: {
    ...key(
      is.value(listOf(CdiName, 16), "a list of at most 16 names of the form VENDOR/CLASS=NAME"),
      '["nvidia.com/gpu=all"]',
      "none",
      "[GPUs and other devices](../guides/workloads/container-privileges.md#gpus) by their CDI names. Only nodes that have them bid.",
    ),
    stored: field("template.container.cdiDevices", optional(listOf(CdiName, 16)), { omitted: [] }),
    tenants: operatorsOnly("a device by its CDI name"),
  },
  share_network: {
    ...key(is.truth, "true", "`false`", "Other services of its application may name it in `network_of`."),
    stored: field("template.container.sharesNetwork", optional(Schema.Literal(true)), { omitted: false }),
    tenants: free,
  },
  network_of: {
    ...key(
      is.name,
      '"vpn"',
      "a network of its own",
      "It runs [in the network of this service](../guides/delivery/compose-networks.md#share-the-network-of-a-vpn) of its application.",
    ),
    stored: field("template.container.networkOf", optional(Name)),
    tenants: free,
  },
  require_volumes: {
    ...key(
      is.truth,
      "false",
      "true; for a job, false",
      "It does not start if its image declares a `VOLUME` at which nothing is mounted. With `false`, each update and move empties that path.",
    ),
    stored: field("template.container.requireVolumes", optional(Schema.Literal(true)), { omitted: false }),
    tenants: free,
  },
  privileged: {
    ...key(is.truth, "true", "`false`", `It has all capabilities and all devices of its node. ${needsGrant}`),
    stored: field("template.container.privileged", optional(Schema.Literal(true)), { omitted: false }),
    tenants: operatorsOnly("a privileged container"),
  },
  host_network: {
    ...key(is.truth, "true", "`false`", `It has its node's network, as a process has. ${needsGrant}`),
    stored: field("template.container.hostNetwork", optional(Schema.Literal(true)), { omitted: false }),
    tenants: operatorsOnly("a node's network"),
  },
  engine_socket: {
    ...key(
      is.path,
      '"/var/run/docker.sock"',
      "none",
      `Where it finds the API socket of its node's Docker or podman. ${needsGrant}`,
    ),
    stored: field("template.container.engineSocket", optional(Path)),
    tenants: operatorsOnly("the socket of a node's container engine"),
  },
  /** A group belongs to one tenant. Containers join and leave it without a restart of the others. */
  peer_group: {
    ...key(
      is.value(PeerGroup, "up to 63 small letters, digits and -"),
      '"shop"',
      "none",
      "It reaches the services of this [group](../guides/delivery/names.md#peer-groups) by name, also those that join later.",
    ),
    stored: field("template.container.peerGroup", optional(PeerGroup)),
    tenants: free,
  },
  peer_names: {
    ...key(
      is.value(listOf(HostName, 16), "a list of at most 16 host names"),
      '["db", "shop_db"]',
      "none",
      "Further names by which its group finds it.",
    ),
    stored: field("template.container.peerNames", optional(listOf(HostName, 16)), { omitted: [] }),
    tenants: free,
  },
  /** An empty list is stored, because it means something: it is on no network. */
  networks: {
    ...key(
      is.value(listOf(PeerGroup, networksMax), `a list of at most ${networksMax} names of small letters, digits and -`),
      '["front", "back"]',
      "it is on `default`, and is reached only once it is ready",
      "In its application, only those that share one of these [networks](../guides/network/private-network.md) find and reach it.",
    ),
    stored: field("template.container.networks", optional(listOf(PeerGroup, networksMax))),
    tenants: free,
  },
  extra_hosts: {
    ...key(
      is.textTable(ExtraHost, 'a table of IP addresses, or "node"'),
      '{ nas = "192.0.2.7" }',
      "none",
      'Further lines of its `/etc/hosts`. `"node"` is the address of its node.',
    ),
    stored: field("template.container.extraHosts", optional(Schema.Record(Schema.String, ExtraHost)), { omitted: {} }),
    tenants: free,
  },
  nameservers: {
    ...key(
      is.value(listOf(IpText, 3), "a list of at most 3 IP addresses"),
      '["192.0.2.53"]',
      "the cluster's resolver",
      "The DNS servers that it asks. It still finds services by their short names.",
    ),
    stored: field("template.container.nameservers", optional(listOf(IpText, 3)), { omitted: [] }),
    tenants: free,
  },
} satisfies WorkloadKeys;

const buildKeys = {
  context: {
    ...key(is.location, '"./web"', null, "The folder to build."),
    stored: notStored,
    tenants: free,
  },
  dockerfile: {
    ...key(is.location, '"Dockerfile.prod"', "the engine's default", "Relative to `context`."),
    stored: notStored,
    tenants: free,
  },
  target: {
    ...key(is.location, '"runtime"', "the last", "The stage to build."),
    stored: notStored,
    tenants: free,
  },
  platform: {
    ...key(is.location, '"linux/amd64"', "that of the pool's nodes", "What to build for."),
    stored: notStored,
    tenants: free,
  },
  args: {
    ...key(is.variables, '{ VERSION = "1.4" }', "none", "Values for the Dockerfile's `ARG`."),
    stored: notStored,
    tenants: free,
  },
} satisfies WorkloadKeys;

const assetKeys = {
  source: {
    ...key(is.location, '"./html"', null, "A file or folder on your computer, or an artifact."),
    stored: pinnedField("file", ArtifactFile),
    tenants: free,
  },
  path: {
    ...key(is.path, '"/usr/share/nginx/html"', null, inContainer),
    stored: field("path", Path, { default: "" }),
    tenants: free,
  },
  /** A packed folder is unpacked, and keeps its own modes. */
  mode: {
    ...key(is.mode, '"755"', '`"644"`', "The permissions of a single file."),
    stored: field("mode", Permissions, { default: 0o644 }),
    tenants: free,
  },
} satisfies WorkloadKeys;

const tmpfsKeys = {
  path: {
    ...key(is.path, '"/dev/shm"', null, inContainer),
    stored: field("path", Path, { default: "" }),
    tenants: free,
  },
  size: {
    ...key(is.size(1), '"64MiB"', "as `memory`", "The most that it holds."),
    stored: field("sizeBytes", optional(between(1, 2 ** 50))),
    tenants: { ...free, note: "is part of the memory that the quota counts" },
  },
  read_only: {
    ...key(is.truth, "true", "`false`", "Refuses writes, so the folder stays empty."),
    stored: field("readOnly", optional(Schema.Literal(true)), { omitted: false }),
    tenants: free,
  },
} satisfies WorkloadKeys;

const deviceKeys = {
  source: {
    ...key(device, '"/dev/net/tun"', null, "A device, or a folder of devices such as /dev/dri."),
    stored: field("source", DevicePath, { default: "" }),
    tenants: withinPolicy(),
  },
  path: {
    ...key(device, '"/dev/zigbee"', "as `source`", "In the container."),
    stored: field("path", DevicePath),
    tenants: free,
  },
  read_only: {
    ...key(is.truth, "true", "`false`", "Refuses writes."),
    stored: field("readOnly", Schema.Boolean, { default: false }),
    tenants: free,
  },
} satisfies WorkloadKeys;

export const containerSections = {
  /** The built image is pinned as `image`. */
  build: {
    doc: "In place of `image`: your computer [builds the image](../guides/workloads/container-images.md#build-an-image), and uploads it.",
    keys: buildKeys,
    stored: notStored,
  } satisfies WorkloadSection,
  assets: {
    doc: "Files and folders that are uploaded as artifacts, and shown read-only in a container. Their content is not interpreted.",
    entriesMax: 16,
    keys: assetKeys,
    stored: field("template.container.assets", optional(listOf(Schema.Struct(storedFields(assetKeys)), 16)), { omitted: [] }),
  } satisfies WorkloadSection,
  tmpfs: {
    doc: "Folders of a container in memory, empty at each start. What they hold counts against `memory`.",
    entriesMax: 16,
    keys: tmpfsKeys,
    stored: field("template.container.tmpfs", optional(listOf(Schema.Struct(storedFields(tmpfsKeys)), 16)), { omitted: [] }),
  } satisfies WorkloadSection,
  devices: {
    doc: "Devices of the node, shown in a container. Only nodes that have the device bid.",
    entriesMax: 16,
    keys: deviceKeys,
    stored: field("template.container.devices", optional(listOf(Schema.Struct(storedFields(deviceKeys)), 16)), { omitted: [] }),
  } satisfies WorkloadSection,
};
