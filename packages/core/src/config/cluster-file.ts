/**
 * Reads `cluster.toml`. Pure: the environment and the secrets come in. All errors of a file are reported at once, each with its
 * place, its key, what is wrong and what would be right. No error repeats a value that came from a reference or may be a secret.
 */
import * as Option from "effect/Option";
import * as Redacted from "effect/Redacted";
import * as Schema from "effect/Schema";
import type { Provider } from "../kernel/grammar.ts";
import { durationText, type BackupSettings } from "./backup-settings.ts";
import { cloudFaults, withEnvironment, type RuleFault } from "./cloud-rules.ts";
import { cloudNames, toCloudSettings, storedSections, type CloudSettings } from "./cloud-settings.ts";
import { ClusterReader, exampleLine, findKeyDoc, valueAt } from "./cluster-reader.ts";
import { ClusterFile } from "./cluster-schema.ts";
import { hostsFaults } from "./hosts-rules.ts";
import { toHost, storedHosts, type HostsSettings } from "./hosts-settings.ts";
import type { MemberRoles } from "./member-roles.ts";
import { toBackupSettings, timingOf } from "./member-settings.ts";
import { keyLimits } from "./toml/positions.ts";
import { timingFault, type RaftTiming } from "./raft-timing.ts";
import type { DiskSections, RetentionKeys } from "./disk-settings.ts";
import type { LogSection } from "./log-settings.ts";
import type { NetworkSection } from "./network-settings.ts";
import type { ReferenceSources } from "./references.ts";
import { isTable, locateFaults, parseTomlFile, type ConfigError, type Fault, type SyntaxHints, type Table } from "./toml/file.ts";
import type { PackageKeys } from "./package-settings.ts";
import type { VolumeBackupSection } from "./volume-backup-section.ts";

export interface ClusterConfiguration {
  readonly cluster: { readonly name: string; readonly size: number };
  readonly cloud: { readonly provider: Provider; readonly region: string | null; readonly instanceType: string | null };
  /** All that the file says about machines in a cloud; null elsewhere. */
  readonly machines: CloudSettings | null;
  /** Only with provider hosts. */
  readonly hosts?: HostsSettings;
  /** Never null in a cloud; elsewhere null means: one is generated. */
  readonly security: { readonly clusterSecret: Redacted.Redacted | null };
  /** Only the keys that the file has: see `withMemberRoles`. */
  readonly members?: Partial<MemberRoles>;
  /** Only the keys that the file has: see `withDefaultKeys`. */
  readonly network?: NetworkSection;
  readonly logs?: LogSection;
  readonly volumeBackup?: VolumeBackupSection;
  /** Only the keys that the file has: see `wantedPackagesIn`. */
  readonly packages?: PackageKeys;
  readonly local: { readonly basePort: number | null; readonly dataDir: string | null; readonly memberAgents?: true };
  readonly raft: RaftTiming;
  readonly history: { readonly keep: number };
  /** The other keys of `[history]`. They stand apart, because `history` goes into each member's file, which older releases must read. */
  readonly historyRetention?: RetentionKeys;
  readonly builds?: RetentionKeys;
  readonly volumes?: DiskSections["volumes"];
  readonly backup: BackupSettings & { readonly remoteToken: Redacted.Redacted | null };
  /** The text of every value that had references, by key, as it stood in the file. */
  readonly references: Readonly<Record<string, string>>;
}

export type ClusterFileParsed = { readonly ok: ClusterConfiguration } | { readonly errors: readonly ConfigError[] };

const fileCharsMax = 256 * 1024;
const syntaxHints: SyntaxHints = {
  notToml: (expected) => expected,
  keyTooLarge: `at most ${keyLimits.depth} levels and ${keyLimits.chars} characters`,
};
const decode = Schema.decodeUnknownOption(ClusterFile, { onExcessProperty: "error" });

/** `checkFurther` has the rules of the domains, which this folder cannot import. */
export function parseClusterFile(
  text: string,
  sources: ReferenceSources,
  checkFurther: (file: ClusterFile) => readonly Fault[] = () => [],
): ClusterFileParsed {
  if (text.length > fileCharsMax) {
    const expected = `at most ${fileCharsMax} characters`;
    return { errors: [{ line: 1, column: 1, key: "", message: "the file is too long", expected }] };
  }
  const parsed = parseTomlFile(text, syntaxHints);
  if ("error" in parsed) return { errors: [parsed.error] };
  const { tree, positions } = parsed;
  const reader = new ClusterReader(tree, sources);
  const resolved = withEnvironment(withHostsProvider(reader.resolveReferences()), sources.env);
  const file = Option.getOrUndefined(decode(resolved));
  // The Schema only says that the file is wrong. The reader then finds each wrong key, before the rules below ask it about them.
  if (file === undefined) reader.reportWrongKeys(resolved);
  const ruleFaults = [
    ...(file === undefined ? [] : hostsFaults(file, Object.keys(tree["cloud"] ?? {}))),
    ...checkProvider(resolved, reader),
    ...checkTiming(resolved, reader),
    ...checkAgents(resolved),
  ];
  for (const { path, message, expected } of ruleFaults) reader.fault(path, message, expected);
  if (file !== undefined) for (const { path, message, hint } of checkFurther(file)) reader.fault(path, message, hint);
  if (file === undefined || reader.faults.length > 0) return { errors: locateFaults(reader.faults, positions) };
  return { ok: buildConfiguration(file, reader.references) };
}

/** A file with `[[hosts]]` can have only one provider, and so need not name it. */
function withHostsProvider(tree: Table): Table {
  const { hosts, cloud = {} } = tree;
  return hosts !== undefined && isTable(cloud) ? { ...tree, cloud: { provider: "hosts", ...cloud } } : tree;
}

/** A cloud needs a region and an instance type. */
function checkProvider(tree: Table, reader: ClusterReader): readonly RuleFault[] {
  const provider = valueAt(tree, ["cloud", "provider"]);
  if (typeof provider !== "string" || reader.hasFault("cloud.provider")) return [];
  const needed = provider === "local" || provider === "hosts" ? [] : ["cloud.region", "cloud.instance_type"];
  const missing = needed
    .map((key) => key.split("."))
    .filter((path) => valueAt(tree, path) === undefined && !reader.isMisspelt(path));
  return [
    ...cloudFaults(tree),
    ...missing.map((path) => ({
      path,
      message: `${path.at(-1)} is missing, and provider ${provider} needs it`,
      expected: exampleLine(path),
    })),
  ];
}

function checkTiming(tree: Table, reader: ClusterReader): readonly RuleFault[] {
  const readTicks = (name: string): number | undefined => {
    const value = valueAt(tree, ["raft", name]) ?? Number(findKeyDoc(["raft", name])?.default);
    return typeof value === "number" && Number.isSafeInteger(value) && !reader.hasFault(`raft.${name}`) ? value : undefined;
  };
  const electionTicks = readTicks("election_ticks");
  const heartbeatTicks = readTicks("heartbeat_ticks");
  if (electionTicks === undefined || heartbeatTicks === undefined) return [];
  const expected = timingFault({ electionTicks, heartbeatTicks });
  return expected === null
    ? []
    : [{ path: ["raft", "election_ticks"], message: `election_ticks is too small: ${electionTicks}`, expected }];
}

/** `[local] member_agents` is the older name of `[members] agents`. A file may have both only if they agree. */
function checkAgents(tree: Table): readonly RuleFault[] {
  const path = ["local", "member_agents"];
  const older = valueAt(tree, path);
  if (typeof older !== "boolean" || valueAt(tree, ["members", "agents"]) !== !older) return [];
  return [{ path, message: "member_agents contradicts [members] agents", expected: "only [members] agents" }];
}

function buildConfiguration(file: ClusterFile, references: Readonly<Record<string, string>>): ClusterConfiguration {
  const secret = file.security.cluster_secret;
  const token = file.backup.remote_token;
  const { node_port: nodePort, bundle_url: bundleUrl = null } = file.cloud;
  const inventory = file.hosts.map((entry) => toHost(entry, nodePort));
  const isOffByOlderKey = file.cloud.provider === "local" && file.local.member_agents === false;
  const members = { ...(isOffByOlderKey && { agents: false }), ...file.members };
  const { keep, ...historyRetention } = file.history;
  const packages = {
    ...(file.cloud.standard_packages !== undefined && { standard_packages: file.cloud.standard_packages }),
    ...(file.cloud.packages.length > 0 && { packages: file.cloud.packages }),
  };
  return {
    cluster: file.cluster,
    ...(Object.keys(packages).length > 0 && { packages }),
    ...(Object.keys(members).length > 0 && { members }),
    ...(Object.keys(file.network).length > 0 && { network: file.network }),
    ...(Object.keys(file.logs).length > 0 && { logs: file.logs }),
    ...(Object.keys(file.volume_backup).length > 0 && { volumeBackup: file.volume_backup }),
    cloud: { provider: file.cloud.provider, region: file.cloud.region ?? null, instanceType: file.cloud.instance_type ?? null },
    security: { clusterSecret: secret === undefined ? null : Redacted.make(secret, { label: "cluster_secret" }) },
    machines: toCloudSettings(file),
    ...(file.cloud.provider === "hosts" ? { hosts: { inventory, nodePort, bundleUrl } } : {}),
    local: {
      basePort: file.local.base_port ?? null,
      dataDir: file.local.data_dir ?? null,
      ...(file.local.member_agents ? { memberAgents: true } : {}),
    },
    raft: timingOf(file.raft),
    history: { keep },
    ...(Object.keys(historyRetention).length > 0 && { historyRetention }),
    ...(Object.keys(file.builds).length > 0 && { builds: file.builds }),
    ...(Object.keys(file.volumes).length > 0 && { volumes: file.volumes }),
    backup: {
      ...toBackupSettings(file.backup),
      remoteToken: token === undefined ? null : Redacted.make(token, { label: "remote_token" }),
    },
    references,
  };
}

type Plain = string | number | boolean | readonly string[];

/**
 * The configuration as the log may store it: the file's sections and keys, with defaults filled in. A value that had references, such as
 * `${env:NAME}`, is stored as it was written. A secret that was written into the file itself is left out.
 * Members have another environment, so the sections that they read are stored resolved, except for secrets. These are the sections on
 * backups, and those from which a leader makes machines.
 */
export function redactConfiguration(c: ClusterConfiguration): Readonly<Record<string, Readonly<Record<string, Plain>>>> {
  const { enabled, intervalMs, debounceMs, path, remote, remoteUser, remoteCa, keep } = c.backup;
  const resolvedSections: readonly string[] = [
    "backup",
    "hosts",
    "logs",
    "history",
    "builds",
    "volumes",
    "network",
    "volume_backup",
    ...(c.machines === null ? [] : ["cloud", "pools", ...cloudNames]),
  ];
  const plain: Record<string, Readonly<Record<string, Plain | null>>> = {
    cluster: c.cluster,
    ...(c.machines === null ? { cloud: cloudSectionOutsideClouds(c) } : storedSections(c.machines)),
    ...(c.hosts === undefined ? {} : { hosts: storedHosts(c.hosts, c.references) }),
    security: { cluster_secret: null },
    local: { base_port: c.local.basePort, data_dir: c.local.dataDir, member_agents: c.local.memberAgents ?? null },
    raft: { tick_ms: c.raft.tickMs, election_ticks: c.raft.electionTicks, heartbeat_ticks: c.raft.heartbeatTicks },
    history: { ...c.history, ...c.historyRetention },
    backup: {
      enabled,
      interval: durationText(intervalMs),
      debounce: durationText(debounceMs),
      path,
      remote,
      remote_user: remoteUser,
      remote_token: null,
      remote_ca: remoteCa,
      keep,
    },
    ...(c.members && { members: c.members }),
    ...(c.network && { network: { ...c.network } }),
    ...(c.builds && { builds: { ...c.builds } }),
    ...(c.volumes && { volumes: c.volumes }),
    ...(c.logs && { logs: { ...c.logs } }),
    ...(c.volumeBackup && { volume_backup: c.volumeBackup }),
  };
  plain["cloud"] = { ...plain["cloud"], ...c.packages };
  const entries = Object.entries(plain).map(([section, keys]) => {
    const kept = Object.entries(keys).flatMap(([name, value]): [string, Plain][] => {
      const isStoredResolved = resolvedSections.includes(section) || name === "member_agents" || name in (c.packages ?? {});
      const isSecret = findKeyDoc([section, name])?.secret === true;
      const reference = isStoredResolved && !isSecret ? undefined : c.references[`${section}.${name}`];
      const stored = reference ?? value;
      return stored === null ? [] : [[name, stored]];
    });
    return [section, Object.fromEntries(kept)];
  });
  return Object.fromEntries(entries);
}

const cloudSectionOutsideClouds = ({ cloud: { provider, region, instanceType }, hosts }: ClusterConfiguration) =>
  ({
    provider,
    region,
    instance_type: instanceType,
    node_port: hosts?.nodePort ?? null,
    bundle_url: hosts?.bundleUrl ?? null,
  }) as const;

/** `file:line:column key: what is wrong; right is: what would be right`, one line. */
export const renderConfigError = (file: string, e: ConfigError): string =>
  `${file}:${e.line}:${e.column}${e.key === "" ? "" : ` ${e.key}`}: ${e.message}; right is: ${e.expected}`;
