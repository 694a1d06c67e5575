/** The starter cluster file: the keys that are needed, and as comments those that most clusters set before they go into production. */
import { isCloud, type Provider } from "../kernel/grammar.ts";

type Entry = { readonly address: string; readonly login?: string };
const exampleHosts: readonly Entry[] = [11, 12, 13].map((last) => ({ address: `192.0.2.${last}` }));

export interface Template {
  readonly provider: Provider;
  readonly name: string;
  /** For provider hosts; examples stand there when there are none. */
  readonly hosts?: readonly Entry[];
}

const firstMachines = {
  hetzner: { region: "fsn1", instance_type: "cx33" },
  aws: { region: "eu-west-1", instance_type: "m7i.large" },
  gcp: { region: "europe-west1", instance_type: "e2-standard-2" },
  azure: { region: "westeurope", instance_type: "Standard_D2s_v5" },
};

/** The text of the starter file. `parseClusterFile` accepts it unchanged. */
export function clusterFileTemplate({ provider, name, hosts = [] }: Template): string {
  const entries = hosts.length === 0 ? exampleHosts : hosts;
  const cluster = `# An Aether cluster. A key behind a # is an example. All keys: docs/reference/cluster-toml.md

[cluster]
name = "${name}"
# The number of members. Three survive the loss of one, and five of two.
size = ${entries.length < 3 ? 1 : 3}
`;
  const cloud = formatTable("[cloud]", { provider, ...(isCloud(provider) && firstMachines[provider]) });
  if (provider === "local") return [cluster, cloud, secretAndBackups].join("\n");
  const machines = provider === "hosts" ? entries.map((entry) => formatTable("[[hosts]]", entry)) : [];
  const pools = isCloud(provider) ? [defaultPool] : [];
  return [cluster, cloud + packages, ...machines, network, secretAndBackups, ...pools].join("\n");
}

function formatTable(header: string, keys: object): string {
  const lines = Object.entries(keys).map(([key, value]) => `${key} = ${JSON.stringify(value)}\n`);
  return `${header}\n${lines.join("")}`;
}

const packages = `# Further packages to install on every machine.
# packages = ["git"]
`;

const network = `[network]
# Only these addresses reach ssh and the API.
# admin_from = ["203.0.113.7"]
`;

const secretAndBackups = `[security]
# Without this key, Aether generates the cluster's secret.
# cluster_secret = "\${secrets:cluster/secret}"

[volume_backup]
# Volumes have no backup until you name a repository. An S3 bucket also keeps the cluster's state.
# repository = "s3:https://s3.example.com/backups"
# password = "\${secrets:backup/password}"
# access_key = "\${secrets:backup/access-key}"
# secret_key = "\${secrets:backup/secret-key}"

[backup]
# A git repository for the cluster's state, in place of that bucket.
# remote = "https://git.example.com/fleet/backup.git"
`;

const defaultPool = `# Agents are added while work waits for room, and removed when it fits elsewhere. Each one is billed.
[[pools]]
name = "default"
min = 0
max = 3
`;
