/** The checks that involve several keys of the cluster file's cloud sections. */
import { cloudNames, environmentKeys } from "./cloud-settings.ts";
import type { Path } from "./toml/positions.ts";

export interface RuleFault {
  readonly path: Path;
  readonly message: string;
  readonly expected: string;
}

type Tree = Readonly<Record<string, unknown>>;

const isTable = (value: unknown): value is Tree => typeof value === "object" && value !== null && !Array.isArray(value);
const countOf = (value: unknown): number => (Array.isArray(value) ? value.length : 0);

/** All faults, for a file whose provider is one of the known ones. */
export function cloudFaults(tree: Tree): readonly RuleFault[] {
  const cloud = isTable(tree["cloud"]) ? tree["cloud"] : {};
  const provider = String(cloud["provider"]);
  const inCloud = cloudNames.some((name) => name === provider);
  const faults: RuleFault[] = cloudNames
    .filter((name) => name !== provider && tree[name] !== undefined)
    .map((name) => ({
      path: [name],
      message: `section [${name}] stands there, and the provider is ${provider}`,
      expected: !inCloud ? "no section of a cloud's" : `[${provider}], or [cloud] provider = "${name}"`,
    }));
  faults.push(...poolFaults(tree, provider, inCloud));
  if (!inCloud) return faults;
  const fault = (key: string, message: string, expected: string) => faults.push({ path: ["cloud", key], message, expected });
  if (provider === "hetzner" && cloud["node_credentials"] === "identity")
    fault("node_credentials", "node_credentials is identity, and hetzner's machines have none", 'node_credentials = "forward"');
  if (provider === "gcp" && cloud["node_credentials"] === "forward")
    fault("node_credentials", "node_credentials is forward, and gcp's are a file of this computer", "[gcp] service_account");
  if (provider === "hetzner" && cloud["spot"] === true)
    fault("spot", "spot is true, and hetzner has no such machines", "spot = false");
  const others = cloud["other_instance_types"];
  if (Array.isArray(others) && others.includes(cloud["instance_type"]))
    fault("other_instance_types", "other_instance_types repeats instance_type", "only other ones");
  if (provider === "aws" && isTable(tree["aws"])) faults.push(...awsFaults(cloud, tree["aws"]));
  if (
    cloud["public_ip"] === false &&
    provider === "hetzner" &&
    (!isTable(tree["hetzner"]) || tree["hetzner"]["network"] === undefined)
  )
    fault("public_ip", "public_ip is false, and there is no [hetzner] network", "a network, or public_ip = true");
  return faults;
}

const poolsMax = 32;

function poolFaults(tree: Tree, provider: string, inCloud: boolean): readonly RuleFault[] {
  const list: unknown = tree["pools"];
  if (!Array.isArray(list) || list.length === 0 || !list.every(isTable)) return [];
  if (!inCloud) {
    const expected = "no [[pools]]; to put a node into a pool: aether node label NODE --pool NAME";
    return [{ path: ["pools", 0], message: `[[pools]] describes cloud machines, and the provider is ${provider}`, expected }];
  }
  if (list.length > poolsMax)
    return [{ path: ["pools", poolsMax], message: "there are too many pools", expected: `at most ${poolsMax}` }];
  const faults: RuleFault[] = [];
  for (const [at, { name, min, max, spot, zones, processor, bundle_url: bundleUrl }] of list.entries()) {
    const fault = (key: string, message: string, expected: string) =>
      faults.push({ path: ["pools", at, key], message, expected });
    if (name !== undefined && list.slice(0, at).some((earlier) => earlier["name"] === name))
      fault("name", "an earlier pool has this name", "a name of its own");
    if (typeof min === "number" && min > (typeof max === "number" ? max : 0))
      fault("min", "min is above max, or the pool has no max", `max = ${min} or more`);
    if (provider === "hetzner" && spot === true) fault("spot", "spot is true, and hetzner has no such machines", "spot = false");
    if (typeof processor === "string" && bundleUrl === undefined) {
      const command = `aether cloud bundle FILE --arch ${processor}`;
      fault(
        "processor",
        "the members have the program only for their own processor",
        `a bundle_url in this pool, from: ${command}`,
      );
    }
    if (Array.isArray(zones) && zones.some((zone) => lacksSubnet(tree, zone)))
      fault("zones", "[aws] subnets has none in one of these zones", "only zones that [cloud] zones names too");
  }
  return faults;
}

function lacksSubnet({ cloud, aws }: Tree, zone: unknown): boolean {
  if (!isTable(aws) || countOf(aws["subnets"]) === 0) return false;
  const zones = isTable(cloud) ? cloud["zones"] : undefined;
  return !Array.isArray(zones) || !zones.includes(zone);
}

function awsFaults(cloud: Tree, aws: Tree): readonly RuleFault[] {
  const subnets = countOf(aws["subnets"]);
  const zones = countOf(cloud["zones"]);
  const faults: RuleFault[] = [];
  if (subnets > 0 && subnets !== Math.max(1, zones)) {
    const message = `${subnets} subnets for ${zones} zones`;
    faults.push({ path: ["aws", "subnets"], message, expected: "one for each of [cloud] zones, in the same order" });
  }
  if (aws["key_name"] !== undefined && countOf(cloud["ssh_keys"]) > 0)
    faults.push({
      path: ["aws", "key_name"],
      message: "key_name and [cloud] ssh_keys both stand there",
      expected: "one of them",
    });
  return faults;
}

/** The tree with what the environment says where the file says nothing; only for the chosen provider. */
export function withEnvironment(tree: Tree, env: Readonly<Record<string, string | undefined>>): Tree {
  const cloud = isTable(tree["cloud"]) ? tree["cloud"] : {};
  const provider = cloud["provider"];
  if (!cloudNames.some((name) => name === provider)) return tree;
  const filled: Record<string, unknown> = { ...tree };
  for (const { section, key, variable } of environmentKeys) {
    const value = Object.hasOwn(env, variable) ? (env[variable] ?? "") : "";
    const table = filled[section] ?? {};
    if (value === "" || (section !== "cloud" && section !== provider) || !isTable(table) || table[key] !== undefined) continue;
    filled[section] = { ...table, [key]: value };
  }
  return provider === "azure" ? withResourceGroup(filled) : filled;
}

/** The default is filled in here, so that it is stored, and every command finds the group without the cluster's name. */
function withResourceGroup(tree: Tree): Tree {
  const { cluster, azure = {} } = tree;
  const name = isTable(cluster) ? cluster["name"] : undefined;
  // A name that is wrong has its own fault.
  if (!isTable(azure) || typeof name !== "string" || !/^[\w-]{1,40}$/.test(name)) return tree;
  return { ...tree, azure: { resource_group: `aether-${name}`, ...azure } };
}
