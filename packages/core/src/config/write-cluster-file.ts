/** Turns the configuration in a cluster's row back into a cluster file. Applying that file changes nothing. */
import { stringify } from "smol-toml";
import type { StoredConfiguration } from "./changes.ts";
import { cloudNames } from "./cloud-settings.ts";
import { withoutCreatedResources } from "./created-resources.ts";
import { hostEntriesIn } from "./hosts-settings.ts";
import { parsePools } from "./pool-settings.ts";

interface ConfiguredCluster {
  readonly name: string;
  readonly size: number;
  readonly provider: string;
  readonly configuration: unknown;
}

/** Secrets appear as their references. One that stood in the file in clear is in no log, and is left out. */
export function renderClusterFile({ name, size, provider, configuration }: ConfiguredCluster): string {
  const {
    cluster: _cluster,
    cloud,
    hosts: _hosts,
    pools: _pools,
    ...others
  } = (withoutCreatedResources(configuration) ?? {}) as StoredConfiguration;
  const isInCloud = cloudNames.some((cloudName) => cloudName === provider);
  const sections = {
    cluster: { name, size },
    // A new cluster takes a missing switch for true, and a stored configuration means false by it.
    cloud: { ...(isInCloud && { agent_login: false, create_identity: false }), ...cloud, provider },
    ...others,
    ...(provider === "hetzner" && { hetzner: { create_network: false, ...others["hetzner"] } }),
    members: { ...(others["local"]?.["member_agents"] !== true && { agents: false }), entrances: false, ...others["members"] },
    pools: parsePools(configuration) ?? [],
    hosts: hostEntriesIn(configuration),
  };
  const filled = Object.entries(sections).filter(([, section]) => Object.keys(section).length > 0);
  return `${stringify(Object.fromEntries(filled)).trimEnd()}\n`;
}
