/**
 * What a cluster file means by leaving out a key that protects the cluster or equips its machines. A new cluster gets the key turned on,
 * and stores that. A running cluster keeps what it has, so that neither an unchanged file nor the command of an older release changes it.
 * In a stored configuration, a missing key is off. All arguments are configurations as `redactConfiguration` writes them.
 */
import { isSameJson } from "../kernel/canonical-json.ts";
import { cloudNames } from "./cloud-settings.ts";
import { withMemberRoles } from "./member-roles.ts";

type Sections = Readonly<Record<string, Readonly<Record<string, unknown>> | undefined>>;

interface KeptKey {
  readonly section: string;
  readonly name: string;
  /** Absent if a new cluster stores nothing. */
  readonly initial?: string | true;
  /** The providers at which a new cluster gets `initial`. Absent: all. */
  readonly providers?: readonly unknown[];
}

/** Workloads may depend on one of these being off, so they also go with the workloads of a backup. */
const protections: readonly KeptKey[] = [
  { section: "network", name: "private_ports", initial: true },
  { section: "network", name: "mode", initial: "enforcing" },
  { section: "volumes", name: "protect_disk", initial: true },
];

/** Members of the previous release take `false` for a change of a key that they have not stored, and refuse some of these changes. */
const cloudSwitches: readonly KeptKey[] = [
  { section: "cloud", name: "agent_login", initial: true, providers: cloudNames },
  { section: "cloud", name: "create_identity", initial: true, providers: ["aws", "gcp", "azure"] },
];

const keptKeys: readonly KeptKey[] = [
  ...protections,
  ...cloudSwitches,
  { section: "cloud", name: "standard_packages", initial: true, providers: ["hosts", ...cloudNames] },
  { section: "cloud", name: "volumes", initial: "cloud", providers: cloudNames },
  { section: "hetzner", name: "create_network", initial: true, providers: ["hetzner"] },
  { section: "network", name: "range" },
  { section: "network", name: "port" },
  { section: "network", name: "blocked" },
  { section: "network", name: "admin_from" },
];

const sectionsOf = (configuration: unknown): Sections => (configuration ?? {}) as Sections;
const valueIn = (configuration: unknown, { section, name }: KeptKey): unknown => sectionsOf(configuration)[section]?.[name];

/** The configuration of a new cluster. `restored` is that of the backup from which the cluster is made. */
export function withDefaultKeys(file: unknown, restored?: unknown): unknown {
  const provider = sectionsOf(file)["cloud"]?.["provider"];
  return fill(withMemberRoles(file, undefined), (key) => {
    if (restored !== undefined && protections.includes(key)) return valueIn(restored, key);
    return key.providers === undefined || key.providers.includes(provider) ? key.initial : undefined;
  });
}

/** The configuration of a running cluster that is given the file. */
export function keepOmittedKeys(file: unknown, inForce: unknown): unknown {
  const offAlready = cloudSwitches.filter((key) => valueIn(file, key) === false && valueIn(inForce, key) === undefined);
  const filled = fill(offAlready.reduce(withoutKey, file), (key) => valueIn(inForce, key));
  return keepZones(filled, inForce);
}

/** The zones that bootstrap has chosen stay, unless the file names other subnets, which may lie elsewhere. At Hetzner it chooses none. */
function keepZones(file: unknown, inForce: unknown): unknown {
  const { cloud = {}, aws } = sectionsOf(file);
  const before = sectionsOf(inForce);
  const zones = before["cloud"]?.["zones"];
  if (zones === undefined || cloud["zones"] !== undefined || cloud["provider"] === "hetzner") return file;
  return isSameJson(aws?.["subnets"] ?? [], before["aws"]?.["subnets"] ?? []) ? withZones(file, zones) : file;
}

export function withZones(configuration: unknown, zones: unknown): unknown {
  const sections = sectionsOf(configuration);
  return { ...sections, cloud: { ...sections["cloud"], zones } };
}

/** The names of the protections that a cluster has neither turned on nor declined, as one from before 0.9.0 may. */
export function findUndecidedProtections(configuration: unknown): readonly string[] {
  const isEnforcing = sectionsOf(configuration)["network"]?.["mode"] === "enforcing";
  const undecided = protections.filter((key) => valueIn(configuration, key) === undefined).map(({ name }) => name);
  return undecided.filter((name) => !(isEnforcing && name === "private_ports"));
}

function fill(file: unknown, valueOf: (key: KeptKey) => unknown): unknown {
  let filled = file;
  for (const key of keptKeys) {
    const value = valueOf(key);
    if (value === undefined || valueIn(file, key) !== undefined) continue;
    const sections = sectionsOf(filled);
    filled = { ...sections, [key.section]: { ...sections[key.section], [key.name]: value } };
  }
  return filled;
}

function withoutKey(configuration: unknown, { section, name }: KeptKey): unknown {
  const sections = sectionsOf(configuration);
  const { [name]: _dropped, ...others } = sections[section] ?? {};
  return { ...sections, [section]: others };
}
