import { expect, it } from "vitest";
import type { CloudName } from "@aether/core/internal/config/cloud-settings";
import { parseClusterFile } from "@aether/core/internal/config/cluster-file";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import { resourcesToCreate } from "./resource-request.ts";

function createdFor(provider: CloudName, from = "", to = ""): string {
  const text = clusterFileTemplate({ provider, name: "shop" }).replace(from, to);
  const parsed = parseClusterFile(text, { env: {}, readSecret: () => undefined });
  if ("errors" in parsed) throw new Error(JSON.stringify(parsed.errors));
  return resourcesToCreate(parsed.ok.machines!).join(" ");
}

it("the file of cluster init gets all that a cluster needs, and nothing that is billed", () => {
  expect(createdFor("hetzner")).toBe("network firewall");
  expect(createdFor("aws")).toBe("firewall identity");
  expect(createdFor("gcp")).toBe("firewall identity");
  expect(createdFor("azure")).toBe("network firewall identity");
});

it("what the file names is not created", () => {
  expect(createdFor("hetzner", "# firewalls =", "firewalls =")).toBe("network");
  expect(createdFor("aws", "# instance_profile =", "instance_profile =")).toBe("firewall");
  expect(createdFor("azure", "# vnet =", "vnet =")).toBe("firewall identity");
});

it("the machines of an earlier release's file gain no rights at the vendor", () => {
  expect(createdFor("aws", "\ncreate_identity = true", "")).toBe("firewall");
});

it("the servers of an earlier release's file keep to their public addresses", () => {
  expect(createdFor("hetzner", "\ncreate_network = true", "")).toBe("firewall");
});
