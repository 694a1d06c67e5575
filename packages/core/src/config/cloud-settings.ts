/**
 * What `[cloud]` and the chosen vendor's section say, as plain JSON without secrets. It is part of the configuration in the log, so
 * that every leader makes the same machines as the bootstrap did.
 */
import * as Result from "effect/Result";
import * as Schema from "effect/Schema";
import { isCloud } from "../kernel/grammar.ts";
import { durationText, parseDuration } from "./backup-settings.ts";
import { aws, azure, cloud, gcp, hetzner, parseDiskGiB } from "./cloud-sections.ts";
import { parsePools, storedPools, type MachinePool } from "./pool-settings.ts";

/** The providers that are clouds. */
export type CloudName = "hetzner" | "aws" | "gcp" | "azure";
export const cloudNames: readonly CloudName[] = ["hetzner", "aws", "gcp", "azure"];

export interface CloudSettings {
  readonly provider: CloudName;
  readonly region: string;
  readonly instanceType: string;
  /** Tried in this order when there is no room for `instanceType`. */
  readonly otherInstanceTypes: readonly string[];
  /** As in the file, or as bootstrap has chosen them. If it is empty, {@link zonesOf} gives the provider's default zones. */
  readonly zones: readonly string[];
  /** Null: the provider's default image. */
  readonly image: string | null;
  /** Only in the settings of a pool that names one. */
  readonly processor?: "amd64" | "arm64";
  /** Absent: the default. */
  readonly diskGiB?: number;
  /** Where new volumes lie. Absent in a stored configuration: local. */
  readonly volumes?: "cloud" | "local";
  /** `https://…#sha256=HEX`; null when machines get Aether from bootstrap, the members or their image. */
  readonly bundleUrl: string | null;
  readonly nodePort: number;
  readonly publicIp: boolean;
  readonly sshKeys: readonly string[];
  readonly agentLogin?: boolean;
  /** Null: lost nodes are not replaced. */
  readonly healAfterMs: number | null;
  /** How nodes authenticate to the vendor: by the machine's own identity, or with the operator's credentials, stored on each. */
  readonly nodeCredentials: "identity" | "forward";
  readonly createIdentity?: boolean;
  readonly createFirewall?: false;
  readonly loadBalancer: string | null;
  /** Absent: a running cluster keeps what it has. */
  readonly createLoadBalancer?: boolean;
  readonly spot: boolean;
  /** Absent if there is none. `settingsOfPool` gives the settings of one. */
  readonly pools?: readonly MachinePool[];
  /** Each vendor's section, with its keys as in the file; only the chosen one's is read. */
  readonly hetzner: typeof hetzner.Type;
  readonly aws: typeof aws.Type;
  readonly gcp: typeof gcp.Type;
  readonly azure: typeof azure.Type;
}

/** The sections of a file that has been evaluated. */
export interface CloudSections {
  readonly cloud: typeof cloud.Type;
  readonly pools?: readonly MachinePool[];
  readonly hetzner: typeof hetzner.Type;
  readonly aws: typeof aws.Type;
  readonly gcp: typeof gcp.Type;
  readonly azure: typeof azure.Type;
}

/** Null outside of clouds, and where region or instance type are missing. */
export function toCloudSettings(file: CloudSections): CloudSettings | null {
  const { provider, region, instance_type: instanceType } = file.cloud;
  if (!isCloud(provider) || region === undefined || instanceType === undefined) return null;
  const { heal_after: heal, node_credentials: credentials } = file.cloud;
  return {
    provider,
    region,
    instanceType,
    otherInstanceTypes: file.cloud.other_instance_types,
    zones: file.cloud.zones,
    image: file.cloud.image ?? null,
    ...(file.cloud.disk_size === undefined ? {} : { diskGiB: parseDiskGiB(file.cloud.disk_size) }),
    ...(file.cloud.volumes !== undefined && { volumes: file.cloud.volumes }),
    bundleUrl: file.cloud.bundle_url ?? null,
    nodePort: file.cloud.node_port,
    publicIp: file.cloud.public_ip,
    sshKeys: file.cloud.ssh_keys,
    ...(file.cloud.agent_login !== undefined && { agentLogin: file.cloud.agent_login }),
    healAfterMs: heal === "off" ? null : parseDuration(heal),
    nodeCredentials: credentials ?? (provider === "hetzner" ? "forward" : "identity"),
    ...(file.cloud.create_firewall === false && { createFirewall: false }),
    ...(file.cloud.create_identity !== undefined && { createIdentity: file.cloud.create_identity }),
    loadBalancer: file.cloud.load_balancer ?? null,
    ...(file.cloud.create_load_balancer === undefined ? {} : { createLoadBalancer: file.cloud.create_load_balancer }),
    spot: file.cloud.spot,
    ...(file.pools !== undefined && file.pools.length > 0 && { pools: file.pools }),
    hetzner: file.hetzner,
    aws: file.aws,
    gcp: file.gcp,
    azure: file.azure,
  };
}

type Stored = Readonly<Record<string, string | number | boolean | readonly string[]>>;

/** The sections as they are stored, with the file's keys; {@link parseCloudSettings} reads them again. What is unset is left out. */
export function storedSections(settings: CloudSettings): Readonly<Record<string, Stored>> {
  const { provider, bundleUrl, image, loadBalancer, healAfterMs } = settings;
  const cloudSection = {
    provider,
    region: settings.region,
    instance_type: settings.instanceType,
    other_instance_types: settings.otherInstanceTypes,
    zones: settings.zones,
    ...(image === null ? {} : { image }),
    ...(settings.diskGiB === undefined ? {} : { disk_size: `${settings.diskGiB}GiB` }),
    ...(settings.volumes !== undefined && { volumes: settings.volumes }),
    ...(bundleUrl === null ? {} : { bundle_url: bundleUrl }),
    node_port: settings.nodePort,
    public_ip: settings.publicIp,
    ssh_keys: settings.sshKeys,
    ...(settings.agentLogin !== undefined && { agent_login: settings.agentLogin }),
    heal_after: healAfterMs === null ? "off" : durationText(healAfterMs),
    node_credentials: settings.nodeCredentials,
    ...(settings.createFirewall === false && { create_firewall: false }),
    ...(settings.createIdentity !== undefined && { create_identity: settings.createIdentity }),
    ...(loadBalancer === null ? {} : { load_balancer: loadBalancer }),
    ...(settings.createLoadBalancer === undefined ? {} : { create_load_balancer: settings.createLoadBalancer }),
    spot: settings.spot,
  };
  return {
    cloud: withoutEmpty(cloudSection),
    [provider]: withoutEmpty(settings[provider]),
    ...(settings.pools && { pools: withoutEmpty(storedPools(settings.pools)) }),
  };
}

const withoutEmpty = (section: Stored): Stored =>
  Object.fromEntries(Object.entries(section).filter(([, value]) => !Array.isArray(value) || value.length > 0));

const StoredSections = Schema.Struct({
  cloud,
  hetzner: Schema.optionalKey(hetzner),
  aws: Schema.optionalKey(aws),
  gcp: Schema.optionalKey(gcp),
  azure: Schema.optionalKey(azure),
});
const decodeStored = Schema.decodeUnknownResult(StoredSections, { onExcessProperty: "ignore" });
// Only the chosen vendor's section is stored. The others are filled in with their defaults.
const defaultsOf = <S extends Schema.Top>(section: S) =>
  Schema.decodeUnknownSync(section as unknown as Schema.Decoder<unknown>)({}) as S["Type"];
const noHetzner = defaultsOf(hetzner);
const noAws = defaultsOf(aws);
const noGcp = defaultsOf(gcp);
const noAzure = defaultsOf(azure);

/**
 * The settings in a cluster's row (`row.configuration`), which `redactConfiguration` wrote. Null when the cluster is local, or was
 * initialised without a configuration that tells.
 */
export function parseCloudSettings(configuration: unknown): CloudSettings | null {
  const stored = decodeStored(configuration);
  const pools = parsePools(configuration);
  if (Result.isFailure(stored) || pools === null) return null;
  const sections = stored.success;
  return toCloudSettings({
    cloud: sections.cloud,
    pools,
    hetzner: sections.hetzner ?? noHetzner,
    aws: sections.aws ?? noAws,
    gcp: sections.gcp ?? noGcp,
    azure: sections.azure ?? noAzure,
  });
}

/** Keys of `[cloud]` and of vendors' sections that an environment variable fills in where the file has none. */
export const environmentKeys = [
  { section: "cloud", key: "bundle_url", variable: "AETHER_BUNDLE_URL" },
  { section: "gcp", key: "project", variable: "GOOGLE_CLOUD_PROJECT" },
  { section: "azure", key: "subscription", variable: "AZURE_SUBSCRIPTION_ID" },
  { section: "azure", key: "resource_group", variable: "AZURE_RESOURCE_GROUP" },
] as const;

/** The settings of the pool's machines. Members, and agents of a pool that the file lacks, have those of `[cloud]`. */
export function settingsOfPool(settings: CloudSettings, name: string | undefined): CloudSettings {
  const pool = settings.pools?.find((each) => each.name === name);
  if (pool === undefined) return settings;
  // The members' fallback types may be too small for a pool with a type of its own.
  const hasOwnTypes = pool.instance_type !== undefined || pool.other_instance_types.length > 0;
  return {
    ...settings,
    instanceType: pool.instance_type ?? settings.instanceType,
    otherInstanceTypes: hasOwnTypes ? pool.other_instance_types : settings.otherInstanceTypes,
    spot: pool.spot ?? settings.spot,
    ...(pool.disk_size !== undefined && { diskGiB: parseDiskGiB(pool.disk_size) }),
    ...(pool.zones.length > 0 && inZones(settings, pool.zones)),
    // The members' image is made for their processor.
    ...(pool.processor !== undefined && { processor: pool.processor, image: null }),
    ...(pool.image !== undefined && { image: pool.image }),
    bundleUrl: pool.bundle_url ?? settings.bundleUrl,
  };
}

/** Each zone keeps its subnet. The file's rules make sure that it has one. */
function inZones(settings: CloudSettings, zones: readonly string[]): Pick<CloudSettings, "zones" | "aws"> {
  const subnets = zones.flatMap((zone) => settings.aws.subnets[settings.zones.indexOf(zone)] ?? []);
  return { zones, aws: { ...settings.aws, subnets } };
}

/** The wanted size first, then those to try where there is no room for it. Never empty. */
export const sizesOf = (settings: CloudSettings): readonly string[] => [
  settings.instanceType,
  ...settings.otherInstanceTypes.filter((size) => size !== settings.instanceType),
];

/**
 * Where nodes are spread over, the first ones first; never empty. A zone that is the region itself leaves the choice to the vendor. A new
 * cluster stores its zones. For one that has none, those of gcp's zones are taken that all of its regions have: some lack an `a`.
 */
export function zonesOf({ provider, region, zones }: CloudSettings): readonly string[] {
  // Azure itself calls "westeurope-2" only "2", and machines are counted by the vendor's word for their zone.
  if (zones.length > 0) return provider === "azure" ? zones.map((zone) => zone.replace(`${region}-`, "")) : zones;
  return provider === "gcp" ? [`${region}-b`, `${region}-c`] : [region];
}
