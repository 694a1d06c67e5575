/**
 * `cluster.toml` as one Schema: what may stand in it, what each key means, and what holds when it is left out. The parser, the
 * error messages and docs/reference/cluster-toml.md all come from here.
 * Each key is declared as `key(value, example, otherwise, doc)`. `otherwise` tells people what holds without it; null makes it required.
 */
import * as Schema from "effect/Schema";
import { clusterName } from "../kernel/grammar.ts";
import { ipText, parseIp, parseSubnet } from "../kernel/ip.ts";
import { parseDurationMs } from "../kernel/text/parse-duration.ts";
import { backupDefaults, backupRanges, durationText, remoteGrammar, remoteUserGrammar } from "./backup-settings.ts";
import { aws, azure, cloud, gcp, hetzner } from "./cloud-sections.ts";
import { pools } from "./pool-section.ts";
import { hosts } from "./hosts-section.ts";
import * as is from "./cluster-values.ts";
import { keyAnnotation, orDefault, section, sectionAnnotation, struct, type KeyDoc } from "./cluster-values.ts";
import { logs } from "./logs-section.ts";
import { networkDefaults } from "./network-settings.ts";
import { beatsPerElectionMin, raftDefaults, raftRanges } from "./raft-timing.ts";
import { key } from "./toml/keys.ts";
import { builds, history, volumes } from "./disk-sections.ts";
import { volumeBackup } from "./volume-backup-section.ts";

const ticks = (which: "tickMs" | "electionTicks" | "heartbeatTicks") =>
  is.defaulted(is.whole(raftRanges[which]), raftDefaults[which]);

/** A cluster can be scaled to an even size, and its file must be able to say so. Bootstrap refuses that size. */
const clusterSize = is.checked(
  "whole number",
  Schema.Number,
  (size) => Number.isInteger(size) && size >= 1 && size <= 7,
  "1, 3, 5 or 7: an even size survives no more failures than the odd one below it, and is only for a cluster that was scaled to it",
);
/** `path: true` makes the reader expand a leading `~`. */
const path = { ...is.optionalText(/^[^\p{Cc}\uFFFD]{1,1024}$/u, "a path of at most 1024 characters"), path: true as const };
const secretRule = "at least 8 and at most 4096 characters";

const cluster = struct({
  name: key(
    is.text(clusterName.pattern, clusterName.expected),
    '"production"',
    null,
    "The cluster's name, used in certificates, labels and instance names.",
  ),
  size: key(
    is.defaulted(clusterSize, 3),
    "5",
    "3",
    "How many members it starts with. Three survive the loss of one, five of two, seven of three.",
  ),
});

const security = struct({
  cluster_secret: key(
    { ...is.optionalText(/^[^\0]{8,4096}$/s, secretRule), secret: true },
    '"${secrets:cluster/secret}"',
    "bootstrap generates one, and keeps it with mode 0600",
    "The cluster's CA key is computed from it: anyone who has it can issue certificates. Name it by `${secrets:…}` and make it of " +
      "32 random bytes.",
  ),
});

const members = struct({
  agents: key(
    is.optional(is.truth),
    "true",
    is.inNewCluster("true"),
    "Whether the members run workloads, each through an agent in a second process. Set it to false where workloads are not trusted: " +
      "a member's machine holds the cluster secret.",
  ),
  entrances: key(
    is.optional(is.truth),
    "true",
    is.inNewCluster("true"),
    "Whether members that run workloads also take the traffic of services: on ports 80 and 443, or on this computer on the first free " +
      "ones from 8080 and 8443 on. Firewalls must let these in. " +
      "Without the private network, they must also open ports 20000 to 31999 between the nodes.",
  ),
});

const allowedSourcesMax = 64;
const areSources = (list: readonly string[]): boolean =>
  list.length <= allowedSourcesMax && list.every((source) => (parseIp(source) ?? parseSubnet(source)) !== null);

const sources = is.optional(
  is.checked("list of texts", Schema.Array(Schema.String), areSources, `at most ${allowedSourcesMax} IP addresses or subnets`),
);

/** Each costs two of the 60 rules that AWS allows a security group. An empty list would lock everybody out. */
const adminSourcesMax = 16;
const areAdminSources = (list: readonly string[]): boolean =>
  list.length > 0 && list.length <= adminSourcesMax && areSources(list);
const adminSources = is.optional(
  is.checked("list of texts", Schema.Array(Schema.String), areAdminSources, `1 to ${adminSourcesMax} IP addresses or subnets`),
);

/** Routers cannot forward what lies in 0.0.0.0/8 or 127.0.0.0/8, or from 224.0.0.0 on. */
function isRange(text: string): boolean {
  const subnet = parseSubnet(text);
  if (subnet?.bits !== 32 || subnet.prefix < 8 || subnet.prefix > 22) return false;
  const firstByte = Number(subnet.value >> 24n);
  return text === `${ipText(subnet)}/${subnet.prefix}` && firstByte !== 0 && firstByte !== 127 && firstByte < 224;
}

const network = struct({
  mode: key(
    is.optional(is.choice(["off", "counting", "enforcing"], "off, counting or enforcing")),
    '"enforcing"',
    is.inNewCluster("enforcing"),
    "The private network, in which each instance has its own address and traffic between nodes is encrypted. While it is counting, " +
      "connections that no file declares still pass, and are listed. Agents need root, nftables and wireguard-tools, except on this computer.",
  ),
  range: key(
    is.optional(is.checked("text", Schema.String, isRange, "an IPv4 subnet from /8 to /22, written with its first address")),
    '"10.200.0.0/14"',
    `${networkDefaults.range}; a running cluster keeps what it has`,
    "The private network's addresses. No node may have a route into it. It changes only while the mode is off.",
  ),
  port: key(
    is.optional(is.whole([1, 65_535])),
    "51820",
    `${networkDefaults.port}; a running cluster keeps what it has`,
    "The UDP port of the tunnels, which firewalls must let through between the nodes. It changes only while the mode is off.",
  ),
  blocked: key(
    sources,
    '["169.254.0.0/16", "10.0.8.0/24"]',
    `the clouds' metadata: ${networkDefaults.blocked.join(", ")}; a running cluster keeps what it has`,
    "What no workload in the private network reaches. A list replaces the default.",
  ),
  private_ports: key(
    is.optional(is.truth),
    "true",
    is.inNewCluster("true"),
    "Whether the ports that nodes choose for workloads take connections only from the cluster's nodes, and from no other tenant. " +
      "Agents need root and nftables for that, except on this computer. An enforcing network closes them whatever this says.",
  ),
  allow_from: key(
    sources,
    '["10.0.8.0/24"]',
    "none",
    "Who else reaches all private ports, such as a monitoring server, or the public address of a node behind NAT.",
  ),
  admin_from: key(
    adminSources,
    '["203.0.113.7", "2001:db8:1::/48"]',
    is.inNewCluster("everybody"),
    "[Who reaches ssh and the API.](../guides/cluster/admin-from.md) The cluster's nodes need no entry.",
  ),
});

const local = struct({
  base_port: key(
    is.optional(is.whole([1024, 65_529])),
    "7401",
    "free ports are chosen",
    "Port of the first member on 127.0.0.1; the others follow on.",
  ),
  data_dir: key(path, '"/var/lib/aether"', "a folder of the cluster's own under AETHER_HOME", "Folder for the members' data."),
  member_agents: key(
    is.optional(is.truth),
    "true",
    "`[members] agents` decides",
    "The older name of `[members] agents`. Taking `member_agents = true` out of a file turns the agents off.",
  ),
});

const raft = struct({
  tick_ms: key(ticks("tickMs"), "50", String(raftDefaults.tickMs), "Milliseconds of one tick, the unit of the two keys below."),
  election_ticks: key(
    {
      ...ticks("electionTicks"),
      rule: `${ticks("electionTicks").rule}, and at least ${beatsPerElectionMin} times heartbeat_ticks`,
    },
    "20",
    String(raftDefaults.electionTicks),
    "The election timeout. Each member waits a random time between this and twice this.",
  ),
  heartbeat_ticks: key(
    ticks("heartbeatTicks"),
    "2",
    String(raftDefaults.heartbeatTicks),
    "Ticks between the leader's heartbeats.",
  ),
});

const duration = (which: "intervalMs" | "debounceMs") => {
  const [low, high] = backupRanges[which];
  const fits = (written: string): boolean => parseDurationMs(written) >= low && parseDurationMs(written) <= high;
  const rule = `a duration from ${durationText(low)} to ${durationText(high)}, a number and its unit: ms, s, m, h or d`;
  return is.defaulted(is.checked("text", Schema.String, fits, rule), durationText(backupDefaults[which]));
};
const tokenRule = "at least 1 and at most 4096 characters, in one line";
const remoteCaRule = "the path of a file, or its text: certificates in PEM, at most 32768 characters";

const backup = struct({
  enabled: key(
    is.defaulted(is.truth, backupDefaults.enabled),
    "true",
    String(backupDefaults.enabled),
    "Whether backups are automatic. `aether backup create` always works.",
  ),
  interval: key(
    duration("intervalMs"),
    '"1h"',
    durationText(backupDefaults.intervalMs),
    "Time between backups while the desired state does not change.",
  ),
  debounce: key(
    duration("debounceMs"),
    '"30s"',
    durationText(backupDefaults.debounceMs),
    "Time without changes before a backup starts. If changes never pause, a backup is made after ten times this.",
  ),
  path: key(
    path,
    '"/var/backups/aether"',
    "`backup.git` in the member's data folder",
    "Folder in which every member keeps its repository, as `<node>.git`.",
  ),
  remote: key(
    // `unshown` keeps a wrong value out of error messages, because it may hold a password.
    { ...is.optionalText(remoteGrammar.pattern, remoteGrammar.expected), path: true, unshown: true },
    '"https://git.example.com/fleet/backup.git"',
    "the bucket of `[volume_backup]`, if that is one",
    "A git repository that every backup is pushed to. Nothing else may write to its branch main: Aether never force-pushes by itself.",
  ),
  remote_user: key(
    is.defaulted(is.text(remoteUserGrammar.pattern, remoteUserGrammar.expected), backupDefaults.remoteUser),
    '"git"',
    backupDefaults.remoteUser,
    "The user name for an https remote. GitHub, GitLab and Gitea take `git` with an access token. Bitbucket Cloud wants `x-token-auth` with a " +
      "repository's access token and `x-bitbucket-api-token-auth` with a person's API token.",
  ),
  remote_token: key(
    { ...is.optionalText(/^[^\0\r\n]{1,4096}$/, tokenRule), secret: true },
    '"${secrets:backup/token}"',
    "none: the remote is a path, or needs no password",
    "Password or access token of that user. Name it by `${secrets:…}`. Each member has it in a file with mode 0600.",
  ),
  remote_ca: key(
    is.optionalText(/^[^\0]{1,32800}$/, remoteCaRule),
    '"/etc/ssl/company-ca.pem"',
    "the authorities that the system trusts",
    "For an https remote whose certificate a private authority has signed: a file on this computer with the authority's certificate, in PEM. " +
      "Every member gets its content, and trusts no other authority for the remote.",
  ),
  keep: key(
    is.defaulted(is.whole(backupRanges.keep), backupDefaults.keep),
    "10000",
    String(backupDefaults.keep),
    "How many commits to keep. While the remote lacks some of them, up to twice as many are kept.",
  ),
});

/** The whole file. Sections whose keys all have defaults may be left out. */
export const ClusterFile = Schema.Struct({
  cluster: section(cluster, "Name and size of the cluster."),
  cloud: section(cloud, "Where the cluster runs."),
  security: section(orDefault(security, {}), "The cluster's root of trust."),
  members: section(orDefault(members, {}), "What the members do besides holding the log."),
  network: section(orDefault(network, {}), "The private network, and who reaches the ports of workloads."),
  local: section(orDefault(local, {}), "Read only when the provider is local."),
  hosts: section(
    orDefault(Schema.Array(hosts), []),
    "Only with provider hosts: one entry for each machine. Those beyond the cluster's size are spare.",
  ),
  pools: section(
    orDefault(Schema.Array(pools), []),
    "Only in a cloud: one entry for each pool of agents with machines of their own. `aether cluster scale --agents N --pool NAME` makes them.",
  ),
  hetzner: section(orDefault(hetzner, {}), "Only with provider hetzner. Its API token is the environment variable HCLOUD_TOKEN."),
  aws: section(orDefault(aws, {}), "Only with provider aws. Credentials are found where the vendor's own tools find them."),
  gcp: section(orDefault(gcp, {}), "Only with provider gcp. Credentials are the application default ones."),
  azure: section(orDefault(azure, {}), "Only with provider azure. Credentials are AZURE_… variables or a managed identity."),
  raft: section(orDefault(raft, {}), "Raft timing. The defaults suit one computer and one region; slower links need more ticks."),
  history: section(orDefault(history, {}), "How much of the past stays readable."),
  builds: section(
    orDefault(builds, {}),
    "How many old builds the members keep: deleted or expired artifacts that only backups name.",
  ),
  volumes: section(orDefault(volumes, {}), "What volumes may take of a node's disk."),
  logs: section(orDefault(logs, {}), "How much of the output of workloads is kept."),
  backup: section(orDefault(backup, {}), "Backups of the desired state, as commits of a git repository that every member has."),
  volume_backup: section(
    orDefault(volumeBackup, {}),
    "The backup policy of every volume. A workload's `[backup]` replaces single keys of it.",
  ),
});
export type ClusterFile = typeof ClusterFile.Type;

export const isListSection = (name: unknown): boolean => name === "hosts" || name === "pools";

/** The line that begins a section, or an entry of one that is a list. */
export const headerOf = (name: string): string => (isListSection(name) ? `[[${name}]]` : `[${name}]`);

export interface SectionDoc {
  readonly name: string;
  readonly doc: string;
  readonly keys: ReadonlyMap<string, KeyDoc>;
}

/** The sections' own schemas, without the defaults and the list that `ClusterFile` wraps around them. */
export const structs = {
  cluster,
  cloud,
  security,
  members,
  network,
  local,
  hosts,
  pools,
  hetzner,
  aws,
  gcp,
  azure,
  raft,
  history,
  builds,
  volumes,
  logs,
  backup,
  volume_backup: volumeBackup,
};

/** The Schema's sections and keys in their order, read from its annotations. Throws on one that is not documented. */
export const sections: ReadonlyMap<string, SectionDoc> = new Map(
  Object.entries(structs).map(([name, { fields }]): [string, SectionDoc] => {
    const doc = Schema.resolveAnnotations(ClusterFile.fields[name as keyof typeof structs])?.[sectionAnnotation];
    if (typeof doc !== "string") throw new Error(`section ${name} of the cluster file is not documented`);
    const keys = Object.entries(fields as Record<string, Schema.Top>).map(([field, schema]): [string, KeyDoc] => {
      const found = Schema.resolveAnnotations(schema)?.[keyAnnotation] as KeyDoc | undefined;
      if (found === undefined) throw new Error(`${name}.${field} of the cluster file is not documented`);
      return [field, found];
    });
    return [name, { name, doc, keys: new Map(keys) }];
  }),
);
