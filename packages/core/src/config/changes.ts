/** When a changed key of the cluster file takes effect in a running cluster. The rules, `aether cluster apply` and the docs share this table. */
import * as Schema from "effect/Schema";
import { ClusterFile, sections } from "./cluster-schema.ts";
import { hostsIn } from "./hosts-settings.ts";
import { storedPoolsIn } from "./pool-settings.ts";

/**
 * `now`: as soon as it is in the log. `machines`: on machines created from then on. `restart`: from each member's next start. `scale`: by
 * scaling the cluster. `never`: the change is refused, for this reason.
 */
export type Change = "now" | "machines" | "restart" | "scale" | { readonly never: string };

const ofSection: Readonly<Record<string, Change>> = {
  cloud: "machines",
  pools: "machines",
  hetzner: "machines",
  aws: "machines",
  gcp: "machines",
  azure: "machines",
  raft: "restart",
  local: { never: "the members' data and ports are there" },
};

const ofKey: Readonly<Record<string, Change>> = {
  "cluster.name": { never: "it is part of certificates, labels and names of machines" },
  "cluster.size": "scale",
  "cloud.provider": { never: "the members run there" },
  "cloud.region": { never: "the members' machines are there" },
  "cloud.node_port": { never: "every member is reached on it" },
  "cloud.node_credentials": { never: "nodes get their credentials when they are created" },
  "cloud.create_firewall": { never: "only bootstrap creates one; name another firewall in the vendor's section" },
  "cloud.create_identity": { never: "only bootstrap creates one; name another identity in the vendor's section" },
  "cloud.heal_after": "now",
  "cloud.load_balancer": "now",
  "cloud.create_load_balancer": "now",
  "security.cluster_secret": {
    never:
      "every certificate is signed by the key that is computed from it; name the one in force, or run `aether cluster rotate-secret`",
  },
  "local.member_agents": "now",
  "hetzner.create_network": { never: "only bootstrap creates one, because the members keep their addresses" },
  "aws.profile": "now",
  "aws.account": "now",
  "gcp.project": { never: "the members' machines are in it" },
  "azure.subscription": { never: "the members' machines are in it" },
  "azure.resource_group": { never: "the members' machines are in it" },
  "azure.vault": "now",
};

/** `key`: "section.name". */
export function changeOf(key: string): Change {
  if (/^pools\.(?:.+\.)?(?:labels|min|max|remove_after)$/.test(key)) return "now";
  return ofKey[key] ?? ofSection[key.split(".")[0] ?? ""] ?? "now";
}

export type Value = string | number | boolean | readonly string[];

/** One key that a file and a cluster do not have in common. */
export interface Difference {
  /** "backup.interval". */
  readonly key: string;
  /** Null: left out, and there is no default. */
  readonly now: Value | null;
  readonly wanted: Value | null;
  readonly change: Change;
}

/** As `redactConfiguration` writes it. */
export type StoredConfiguration = Readonly<Record<string, Readonly<Record<string, Value>>>>;

/**
 * Key by key, in the Schema's order. A key that is left out has its default. `references` are the texts of the file's values that hold
 * references: a stored configuration may have these in place of values.
 */
export function compareConfigurations(
  now: unknown,
  wanted: unknown,
  references: Readonly<Record<string, string>> = {},
): readonly Difference[] {
  const ofLists: Readonly<Record<string, readonly string[]>> = {
    hosts: Object.keys({ ...hostsIn(now), ...hostsIn(wanted) }),
    pools: Object.keys({ ...storedPoolsIn(now), ...storedPoolsIn(wanted) }),
  };
  const keys = [...sections.values()].flatMap((section) =>
    (ofLists[section.name] ?? [...section.keys.keys()]).map((name) => [section.name, name] as const),
  );
  return keys.flatMap(([section, name]): Difference[] => {
    const key = `${section}.${name}`;
    const usual = valueAt(defaults, section, name);
    const before = valueAt(now, section, name) ?? usual;
    const after = valueAt(wanted, section, name) ?? usual;
    if (JSON.stringify(before) === JSON.stringify(after) || (before !== null && before === references[key])) return [];
    // A machine gets the unit of its agent when it is made.
    const needsUnit = key === "members.agents" && after === true && valueAt(wanted, "cloud", "provider") !== "local";
    return [{ key, now: before, wanted: after, change: needsUnit ? "machines" : changeOf(key) }];
  });
}

/** What the Schema fills in, and what a stored configuration means by leaving a switch out. */
const defaults = Schema.decodeUnknownSync(ClusterFile)({
  cluster: { name: "a" },
  cloud: { provider: "local", agent_login: false, create_identity: false },
  members: { agents: false, entrances: false },
  local: { member_agents: false },
  hetzner: { create_network: false },
});

function valueAt(tree: unknown, section: string, name: string): Value | null {
  const table = (tree as Readonly<Record<string, Readonly<Record<string, Value>> | undefined>> | null)?.[section];
  return table?.[name] ?? null;
}
