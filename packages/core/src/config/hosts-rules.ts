/** Checks the entries of `[[hosts]]` against each other and against the rest of the cluster file. */
import type { RuleFault } from "./cloud-rules.ts";
import type { ClusterFile } from "./cluster-schema.ts";
import { toHost, type Host } from "./hosts-settings.ts";

/** The keys of `[cloud]` that mean something for machines that exist already. */
const cloudKeysOfHosts: readonly string[] = ["provider", "node_port", "bundle_url", "standard_packages", "packages"];
/** The inventory is part of one entry of the log, and `cloud check` tries every pair. */
const hostsMax = 64;

/** The faults of a file that the Schema has accepted. `cloudKeys`: the keys that are written in `[cloud]`. */
export function hostsFaults({ cluster, cloud, hosts }: ClusterFile, cloudKeys: readonly string[]): readonly RuleFault[] {
  const faults: RuleFault[] = [];
  const fault = (path: RuleFault["path"], message: string, expected: string) => faults.push({ path, message, expected });
  if (cloud.provider !== "hosts") {
    if (hosts.length > 0)
      fault(["hosts"], `[[hosts]] stands there, and the provider is ${cloud.provider}`, '[cloud] provider = "hosts"');
    return faults;
  }
  for (const key of cloudKeys.filter((one) => !cloudKeysOfHosts.includes(one)))
    fault(["cloud", key], `${key} has no meaning for provider hosts`, `only ${cloudKeysOfHosts.join(", ")}`);
  if (cloud.node_port < 1024) fault(["cloud", "node_port"], "node_port is one that only root may listen on", "1024 to 65535");
  if (hosts.length < cluster.size || hosts.length > hostsMax) {
    const expected = `${cluster.size} to ${hostsMax} entries [[hosts]], each with a line like address = "192.0.2.11"`;
    fault(["hosts"], `the cluster's size is ${cluster.size}, and the number of hosts is ${hosts.length}`, expected);
    return faults;
  }
  const inventory = hosts.map((entry) => toHost(entry, cloud.node_port));
  for (const [at, host] of inventory.entries()) {
    const key = repeatedKey(host, inventory.slice(0, at));
    if (key !== null) fault(["hosts", at, key], `an earlier host has the same ${key}`, `another ${key} for each host`);
  }
  return faults;
}

/** The first key that must differ between hosts and does not. */
export function repeatedKey(host: Host, others: readonly Host[]): string | null {
  const keys = [
    ["address", "address"],
    ["peerAddress", "peer_address"],
    ["name", "name"],
    ["login", "login"],
  ] as const;
  return keys.find(([field]) => host[field] !== null && others.some((other) => other[field] === host[field]))?.[1] ?? null;
}
