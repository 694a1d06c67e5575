import { expect, it } from "vitest";
import { providers } from "../kernel/grammar.ts";
import { compareConfigurations } from "./changes.ts";
import { parseClusterFile, redactConfiguration } from "./cluster-file.ts";
import { hostEntriesIn } from "./hosts-settings.ts";
import { clusterFileTemplate } from "./template.ts";
import { renderClusterFile } from "./write-cluster-file.ts";

const env = {
  BMC: "hunter2",
  GOOGLE_CLOUD_PROJECT: "my-project",
  AZURE_SUBSCRIPTION_ID: "00000000-0000-0000-0000-000000000000",
  AZURE_RESOURCE_GROUP: "group",
};

function store(text: string) {
  const parsed = parseClusterFile(text, { env, readSecret: () => "hunter2".repeat(8) });
  if ("errors" in parsed) throw new Error(`${JSON.stringify(parsed.errors)}\n${text}`);
  return { ...parsed.ok.cluster, provider: parsed.ok.cloud.provider, configuration: redactConfiguration(parsed.ok) };
}

const ownHosts = `cluster = { name = "prod", size = 1 }
cloud = { provider = "hosts", node_port = 7500 }
security = { cluster_secret = "\${secrets:prod/secret}" }
hosts = [
  { address = "2001:db8::11" },
  { address = "Beta.example.com:17400", login = "none", peer_address = "10.0.0.2" },
  { address = "192.0.2.13", name = "rack.3", zone = "a", routes = { "10.0.0.2" = "192.0.2.12:17400" }, power_command = "ipmi \${env:BMC}" },
]`;
const template = (provider: (typeof providers)[number]) => clusterFileTemplate({ provider, name: "prod" });

it.each([
  ...providers.map((provider) => [provider, template(provider)]),
  ["pools", `${template("aws")}\n[[pools]]\nname = "batch"\nspot = true\n`],
  ["unusual hosts", ownHosts],
])("the printed file differs from its cluster in nothing, and has no secret: %s", (_title, text) => {
  const cluster = store(text);
  const printed = renderClusterFile(cluster);
  expect(compareConfigurations(cluster.configuration, store(printed).configuration)).toEqual([]);
  expect(printed).not.toContain("hunter2");
});

it("has the size to which the cluster was scaled", () => {
  expect(store(renderClusterFile({ ...store(ownHosts), size: 3 })).size).toBe(3);
});

it("is a valid file also for a cluster that was scaled to an even size", () => {
  expect(store(renderClusterFile({ ...store(template("local")), size: 4 })).size).toBe(4);
});

it("takes no stored host that a file could not have", () => {
  expect(hostEntriesIn({ hosts: { "a.address": "a:7400", "a.login": "-oProxyCommand=true" } })).toEqual([]);
});
