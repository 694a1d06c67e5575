/**
 * The cluster file's sections about clouds: `[cloud]`, which all share, and one for each vendor. No key of theirs is a secret. Each is
 * declared as `key(value, example, otherwise, doc)`. `otherwise` tells people what holds if it is left out; null makes it required.
 */
import * as Schema from "effect/Schema";
import { providers } from "../kernel/grammar.ts";
import { parseBytes } from "../kernel/text/parse-amount.ts";
import { parseDurationMs } from "../kernel/text/parse-duration.ts";
import {
  checked,
  choice,
  defaulted,
  inNewCluster,
  optional,
  optionalText,
  struct,
  text,
  truth,
  whole,
} from "./cluster-values.ts";
import { key } from "./toml/keys.ts";
import { packageNamePattern } from "./package-settings.ts";

const withoutIdentity = "that of `[cloud] create_identity`; without that, only this command makes and removes nodes";
const agentPortNote = " Agents must reach `node_port` + 1000 on the members.";

/** The most sizes that may be tried one after the other, and places that nodes are spread over. */
const sizesMax = 8;
const zonesMax = 16;
const listMax = 32;
const healRangeMs = [10_000, 604_800_000] as const;

const regionPattern = /^[a-z0-9][a-z0-9-]{0,62}$/;
const regionRule = "1 to 63 lower-case letters, digits and -";
const sizePattern = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$/;
const sizeRule = "1 to 63 letters, digits and _ . -";
/** The URL must name the bundle's digest. Plain http is allowed only on loopback, for a cloud that runs on this computer. */
const bundleGrammar =
  /^(?:https:\/\/|http:\/\/(?:127(?:\.\d{1,3}){3}|localhost|\[::1\])[:/])[!-"$-~]{1,1900}#sha256=[0-9a-f]{64}$/;
const bundleRule = "https://…#sha256= and 64 hex digits, as `aether cloud bundle` prints it";
export const bundleExample = `"https://files.example.com/aether.tar.gz#sha256=${"0123456789abcdef".repeat(4)}"`;
const idRule = "a number, as the vendor's lists show it";

/** A list of different texts that all match `pattern`, empty by default. `of` describes one of them for error messages. */
export const list = (pattern: RegExp, of: string, max = listMax) => {
  const expected = `a list of at most ${max} different texts, each ${of}`;
  const fits = (items: readonly string[]): boolean =>
    items.length <= max && new Set(items).size === items.length && items.every((item) => pattern.test(item));
  const texts = checked("list of texts", Schema.Array(Schema.String), fits, expected);
  return { ...defaulted(texts, []), rule: `at most ${max} of them, each ${of}` };
};
const vendorName = optionalText(/^[^\s\0]{1,256}$/, "1 to 256 characters without spaces");
export const imageName = optionalText(/^[^\s\0]{1,512}$/, "1 to 512 characters without spaces");
const healFits = (value: string): boolean => {
  if (value === "off") return true;
  const ms = parseDurationMs(value);
  return ms >= healRangeMs[0] && ms <= healRangeMs[1];
};

/** Room for the system, the log, images and the volumes of a Compose project. */
export const diskDefaultGiB = 40;
/** Azure's largest disk for an operating system has 4095 GiB. */
const diskRangeGiB = [10, 4095] as const;

/** Vendors sell whole GiB, so the size is rounded up. */
export const parseDiskGiB = (size: string): number => Math.ceil(parseBytes(size) / 2 ** 30);

const diskFits = (size: string): boolean => parseDiskGiB(size) >= diskRangeGiB[0] && parseDiskGiB(size) <= diskRangeGiB[1];
export const diskSize = optional(
  checked("text", Schema.String, diskFits, `a size from ${diskRangeGiB[0]}GiB to ${diskRangeGiB[1]}GiB`),
);

/** The values that `[[pools]]` has in common with `[cloud]`. */
export const sizeName = optionalText(sizePattern, sizeRule);
export const sizeNames = list(sizePattern, sizeRule, sizesMax);
export const zoneNames = list(regionPattern, regionRule, zonesMax);
export const bundleUrl = optionalText(bundleGrammar, bundleRule);

export const cloud = struct({
  provider: key(
    choice(providers, `one of ${providers.join(", ")}`),
    '"hetzner"',
    null,
    "Where the instances are made. `local`: processes on this computer. `hosts`: the machines of `[[hosts]]`. " +
      "A file that has these may leave the key out.",
  ),
  region: key(optionalText(regionPattern, regionRule), '"fsn1"', "none; needed in a cloud", "The provider's region or location."),
  instance_type: key(sizeName, '"cx33"', "none; needed in a cloud", "The provider's name for the kind of machine."),
  other_instance_types: key(
    sizeNames,
    '["cx43", "cpx32"]',
    "none other is tried",
    "Fallback types, tried in this order when no zone has capacity for `instance_type`.",
  ),
  zones: key(
    zoneNames,
    '["fsn1", "nbg1"]',
    "hetzner: the region; else three zones that offer `instance_type` in a new cluster, and a running one keeps what it has",
    "Zones to spread the nodes over, in order of preference. For hetzner other locations, for the others zones of the region.",
  ),
  image: key(
    imageName,
    '"debian-12"',
    "Debian 12, by the vendor's own name for it; on gcp and azure Ubuntu 24.04, because Debian's images there do not guarantee cloud-init",
    "The vendor's name or id of an image with systemd, cloud-init and curl.",
  ),
  disk_size: key(
    diskSize,
    '"80GiB"',
    `${diskDefaultGiB}GiB, or the image's size if that is larger; hetzner: the disk of the type`,
    "The disk of each machine, which holds the system, the log, images and volumes. At hetzner the type decides, and must have this much.",
  ),
  volumes: key(
    optional(choice(["cloud", "local"], "cloud or local")),
    '"local"',
    inNewCluster("cloud"),
    "Where a new volume lies unless its file says. `cloud`: on a disk of the vendor, which outlives its machine and is billed by its size. " +
      "`local`: on its machine's own disk, which is faster, and is lost with the machine.",
  ),
  standard_packages: key(
    optional(truth),
    "true",
    inNewCluster("true"),
    "Whether a new machine that runs workloads installs HAProxy, restic, rsync, xfsprogs and, unless it has Docker, podman.",
  ),
  packages: key(
    list(packageNamePattern, "a package's name of 2 to 64 letters, digits and _ . + -"),
    '["default-jre-headless", "git"]',
    "none",
    "Further packages that each new machine installs with apt or dnf. `aether node check --fix` installs them on running machines.",
  ),
  bundle_url: key(
    bundleUrl,
    bundleExample,
    "the environment variable AETHER_BUNDLE_URL; with neither, Aether comes from the image's /opt/aether, or from bootstrap and the members",
    "Where a new machine fetches Aether from, and the digest that it must have.",
  ),
  node_port: key(
    defaulted(whole([1, 65_535]), 7400),
    "7400",
    "7400",
    "The port of each node, for clients and for other members. Agents dial this port plus 1000.",
  ),
  public_ip: key(
    defaulted(truth, true),
    "true",
    "true",
    "Whether a node has a public address. Without one this command must run where the private ones can be reached.",
  ),
  ssh_keys: key(
    {
      ...list(/^[^\0\r\n]{1,2048}$/, "1 to 2048 characters in one line"),
      rule: `at most ${listMax} of them, each of 1 to 2048 characters in one line`,
    },
    '["operator"]',
    "nobody",
    "Who may log in. hetzner: names of keys in the project; aws: one key pair (or `[aws] key_name`); gcp: `user:` and a public " +
      "key; azure: public keys.",
  ),
  agent_login: key(
    optional(truth),
    "true",
    inNewCluster("true"),
    "Whether agents' new machines get the login of `aether node ssh`, as members' do. Their user data then has a host key.",
  ),
  heal_after: key(
    defaulted(checked("text", Schema.String, healFits, "off, or a duration from 10s to 7d"), "off"),
    '"10m"',
    "off",
    "How long a node may be lost before the leader proves its machine gone, or stops it, and makes another.",
  ),
  node_credentials: key(
    {
      ...optional(choice(["identity", "forward"], "identity or forward")),
      rule: "identity or forward; hetzner knows only forward, gcp only identity",
    },
    '"forward"',
    "hetzner: forward; the others: identity",
    "How nodes authenticate to the provider. `identity`: with the machine's own identity. `forward`: with the credentials of whoever " +
      "runs this command, which are then stored on every node.",
  ),
  create_firewall: key(
    optional(truth),
    "false",
    "true",
    "Whether bootstrap creates a firewall, unless the vendor's section names one. " +
      "Without any, the vendor's default rules decide who reaches the machines.",
  ),
  create_identity: key(
    optional(truth),
    "true",
    inNewCluster("true"),
    "Whether bootstrap creates the identity with which the leader scales, heals and opens ports, unless the vendor's section names one. " +
      "Hetzner has no identities.",
  ),
  load_balancer: key(
    vendorName,
    '"aether-api"',
    "none",
    "An existing load balancer. The leader keeps the nodes on duty behind it. On aws the ARN of a target group.",
  ),
  create_load_balancer: key(
    optional(truth),
    "true",
    inNewCluster("false"),
    "Whether Aether creates a load balancer in front of the entrances, so that your domain has one address that outlives every machine. " +
      "The vendor bills it. False deletes it, with its address.",
  ),
  spot: key(
    defaulted(truth, false),
    "false",
    "false",
    "Cheaper machines that the vendor may take away at any time, for the members too: prefer `spot` in `[[pools]]`. Not for hetzner, which has none.",
  ),
});

const idPattern = /^[1-9]\d{0,14}$/;

export const hetzner = struct({
  network: key(
    optionalText(idPattern, idRule),
    '"4711"',
    "that of `create_network`; without that, nodes use their public addresses",
    "An existing private network for traffic between nodes.",
  ),
  create_network: key(
    optional(truth),
    "true",
    inNewCluster("true"),
    "Whether bootstrap creates a private network, unless `network` names one.",
  ),
  firewalls: key(
    list(idPattern, idRule),
    '["38"]',
    "one that Aether creates",
    "Existing firewalls. They must let the nodes, and whoever runs this command, reach `node_port`." + agentPortNote,
  ),
  placement_group: key(
    optionalText(idPattern, idRule),
    '"12"',
    "in a new cluster, one that Aether creates",
    "An existing placement group of type spread, so that no two members share a host. Agents are in none.",
  ),
});

export const aws = struct({
  subnets: key(
    {
      ...list(/^subnet-[0-9a-f]{8,17}$/, "subnet- and its hex digits"),
      rule: "as many as zones, or one where there is at most one zone",
    },
    '["subnet-0a1b2c3d4e5f60718", "subnet-08f7e6d5c4b3a2910"]',
    "the default VPC's",
    "Existing subnets: one for each of `[cloud] zones`, in the same order.",
  ),
  security_groups: key(
    list(/^sg-[0-9a-f]{8,17}$/, "sg- and its hex digits"),
    '["sg-0a1b2c3d4e5f60718"]',
    "one that Aether creates",
    "Existing security groups. They must let the nodes, and whoever runs this command, reach `node_port`." + agentPortNote,
  ),
  key_name: key(
    optionalText(/^[^\0\r\n]{1,255}$/, "1 to 255 characters in one line"),
    '"operator"',
    "`[cloud] ssh_keys`",
    "The EC2 key pair for SSH logins.",
  ),
  instance_profile: key(
    optionalText(/^[\w+=,.@-]{1,128}$/, "1 to 128 letters, digits and _ + = , . @ -"),
    '"aether-node"',
    withoutIdentity,
    "The profile whose role the nodes have. The leader makes and removes nodes with it.",
  ),
  profile: key(
    optionalText(/^[^\s\0[\]]{1,128}$/, "1 to 128 characters without spaces and brackets"),
    '"production"',
    "AWS_PROFILE, then the default one",
    "The profile of the vendor's own configuration that this command uses. Nodes do not read it.",
  ),
  account: key(
    optionalText(/^\d{12}$/, "12 digits"),
    '"123456789012"',
    "any",
    "The expected account. Credentials of any other account are refused.",
  ),
});

const gcpNameRule = "a name of 1 to 63 lower-case letters, digits and -, a letter first";
const gcpNamePattern = /^[a-z](?:[a-z0-9-]{0,61}[a-z0-9])?$/;
const gcpResource = optionalText(
  /^(?:projects\/[a-z0-9:.-]{1,60}\/[a-z0-9/-]{1,180}|[a-z](?:[a-z0-9-]{0,61}[a-z0-9])?)$/,
  "a name, or its path from projects/ on",
);

export const gcp = struct({
  project: key(
    optionalText(
      /^(?:[a-z0-9.-]{1,40}:)?[a-z][a-z0-9-]{4,28}[a-z0-9]$/,
      "6 to 30 lower-case letters, digits and -, a letter first",
    ),
    '"fleet-production"',
    "GOOGLE_CLOUD_PROJECT, then that of the service account's key, or of the machine this runs on; a person's login has none",
    "The project that holds the cluster.",
  ),
  network: key(gcpResource, '"default"', "the subnet's, or else the project's default network", "An existing network."),
  subnet: key(gcpResource, '"nodes"', "the network's own for the region", "An existing subnet in the region."),
  service_account: key(
    optionalText(/^[^\s\0@]{1,128}@[a-z0-9.-]{1,128}$/, "an e-mail address"),
    '"aether-node@fleet-production.iam.gserviceaccount.com"',
    withoutIdentity,
    "The service account attached to the nodes. The leader makes and removes nodes with it.",
  ),
  tags: key(
    list(gcpNamePattern, gcpNameRule),
    '["aether"]',
    "one with firewall rules that Aether creates",
    "Network tags of the nodes. Firewall rules for them must let the nodes, and whoever runs this command, reach `node_port`." +
      agentPortNote,
  ),
  disk_type: key(
    optionalText(gcpNamePattern, gcpNameRule),
    '"pd-ssd"',
    "`pd-balanced`; `hyperdisk-balanced` for machine series that take no Persistent Disk, as N4 and C4",
    "The kind of the nodes' boot disks. The log is synced to it at every write, so a hard disk (`pd-standard`) is slow.",
  ),
});

const azureName = optionalText(/^[\w.()-]{1,90}$/, "1 to 90 letters, digits and _ . ( ) -");
const azureResource = optionalText(
  /^(?:\/subscriptions\/[^\s\0?#]{1,500}|[\w.()-]{1,90})$/,
  "a name in the resource group, or the id from /subscriptions/ on",
);

export const azure = struct({
  subscription: key(
    optionalText(/^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i, "a UUID"),
    '"0a1b2c3d-4e5f-6071-8293-a4b5c6d7e8f9"',
    "AZURE_SUBSCRIPTION_ID",
    "The subscription that pays.",
  ),
  resource_group: key(
    azureName,
    '"aether"',
    "AZURE_RESOURCE_GROUP, or else aether- and the cluster's name",
    "Aether creates all resources in it. A missing group is created with the network.",
  ),
  vnet: key(
    azureName,
    '"aether"',
    "the network `aether`, if it exists or `subnet` is set, or else one that Aether creates",
    "An existing virtual network in the resource group.",
  ),
  subnet: key(azureResource, '"nodes"', "default", "An existing subnet of that network, or the id of one elsewhere."),
  security_group: key(
    azureResource,
    '"nodes"',
    "one that Aether creates",
    "An existing network security group. It must let the nodes, and whoever runs this command, reach `node_port`." +
      agentPortNote,
  ),
  identity: key(
    azureResource,
    '"aether-node"',
    withoutIdentity,
    "An existing managed identity, assigned to the nodes. The leader makes and removes nodes with it.",
  ),
  vault: key(
    optionalText(/^[A-Za-z][A-Za-z0-9-]{1,22}[A-Za-z0-9]$/, "3 to 24 letters, digits and -"),
    '"fleet-vault"',
    "none",
    "The Key Vault of `${secrets:…}` and of certificates.",
  ),
  admin_user: key(
    defaulted(text(/^[a-z_][a-z0-9_-]{0,31}$/, "1 to 32 lower-case letters, digits and _ -"), "aether"),
    '"aether"',
    "aether",
    "The user of `ssh_keys`. Azure requires a user and a key.",
  ),
});
