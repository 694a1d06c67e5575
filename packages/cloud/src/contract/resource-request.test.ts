import { expect, it } from "vitest";
import { parseCloudSettings, type CloudName } from "@aether/core/internal/config/cloud-settings";
import { parseClusterFile, redactConfiguration } from "@aether/core/internal/config/cluster-file";
import { withDefaultKeys } from "@aether/core/internal/config/default-keys";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import { resourcesToCreate } from "./resource-request.ts";

function createdFor(provider: CloudName, line = "", table: string = provider): string {
  const text = `${clusterFileTemplate({ provider, name: "shop" })}\n[${provider}]\n`.replace(`[${table}]\n`, `$&${line}\n`);
  const parsed = parseClusterFile(text, { env: {}, readSecret: () => undefined });
  if ("errors" in parsed) throw new Error(JSON.stringify(parsed.errors));
  return resourcesToCreate(parseCloudSettings(withDefaultKeys(redactConfiguration(parsed.ok)))!).join(" ");
}

it("a file with only the required keys gets all that a cluster needs, and nothing that is billed", () => {
  expect(createdFor("hetzner")).toBe("network firewall placement-group");
  expect(createdFor("aws")).toBe("firewall identity");
  expect(createdFor("gcp")).toBe("firewall identity");
  expect(createdFor("azure")).toBe("network firewall identity");
});

it("what the file names is not created", () => {
  expect(createdFor("hetzner", 'firewalls = ["12"]')).toBe("network placement-group");
  expect(createdFor("hetzner", 'placement_group = "34"')).toBe("network firewall");
  expect(createdFor("aws", 'instance_profile = "aether-node"')).toBe("firewall");
  expect(createdFor("azure", 'vnet = "shop"')).toBe("firewall identity");
});

it("nor what it declines", () => {
  expect(createdFor("aws", "create_identity = false", "cloud")).toBe("firewall");
  expect(createdFor("hetzner", "create_network = false")).toBe("firewall placement-group");
});
