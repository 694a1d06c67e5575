import { make as redact, value as reveal } from "effect/Redacted";
import { expect, it } from "vitest";
import { specDigest } from "@aether/cloud/internal/contract/derivation";
import type { HostInstances } from "@aether/cloud/internal/hosts/instances";
import { clusterFolder } from "../../base/home/home.ts";
import type { Journal, JournalNode } from "../../base/home/journal.ts";
import { Installer } from "./installer.ts";

async function specOf(login: string | null) {
  const bundleUrl = `https://example.com/aether.tar.gz#sha256=${"0f".repeat(32)}`;
  const hosts = {
    options: { settings: { inventory: [{ name: "alpha", login }], nodePort: 7400, bundleUrl } },
  } as unknown as HostInstances;
  const journal = { name: "rack", identity: { clusterId: "ab".repeat(16) }, settings: {} } as Journal;
  const installer = await Installer.open(
    hosts,
    journal,
    clusterFolder("/nowhere", "rack"),
    redact("the secret of this test's cluster"),
  );
  return installer.specOf({ name: "n1", address: "192.0.2.11:7400", host: { name: "alpha", attempt: 1 } } as JournalNode);
}

it("keeps the script of the previous release, so that an installation that it has begun is recognised", async () => {
  const spec = await specOf("admin");
  expect(specDigest(spec)).toBe("9ab996d50334ec49471b3d6e9dd7c2ca1825e681");
  expect(reveal(spec.userData)).toContain("--join /etc/aether/join.json");
});

it("does the same for a host that fetches from bundle_url", async () => {
  const spec = await specOf(null);
  expect(specDigest(spec)).toBe("4fc646b0ac91247a82dbf3dce7e94a62a2e97fbc");
  expect(reveal(spec.userData)).toContain("start.sh run");
});
