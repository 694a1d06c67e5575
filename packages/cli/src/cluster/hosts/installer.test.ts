import { make as redact, value as reveal } from "effect/Redacted";
import { expect, it } from "vitest";
import { bookKeys, specDigest } from "@aether/cloud/internal/contract/derivation";
import type { HostInstances } from "@aether/cloud/internal/hosts/instances";
import { clusterFolder } from "../../base/home/home.ts";
import type { Journal, JournalNode } from "../../base/home/journal.ts";
import { Installer } from "./installer.ts";

async function specOf(login: string | null, recorded: readonly string[]) {
  const bundleUrl = `https://example.com/aether.tar.gz#sha256=${"0f".repeat(32)}`;
  const hosts = {
    options: { settings: { inventory: [{ name: "alpha", login }], nodePort: 7400, bundleUrl } },
    records: async () => recorded.map((digest) => ({ labels: { [bookKeys.spec]: digest } })),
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

// The digests are those that the code of 0.2.0 gives.
it("finishes an installation that 0.2.0 began with the same script, and begins others with the new names", async () => {
  const begun = "fc96d7229a560f1662af6a70aed0de55dee4622c";
  expect(specDigest(await specOf("admin", [begun]))).toBe(begun);
  const fresh = await specOf("admin", []);
  expect(reveal(fresh.userData)).toContain("--join /etc/aether/join.json");
  expect(specDigest(await specOf("admin", [specDigest(fresh)]))).toBe(specDigest(fresh));
});

it("does the same for a host that fetches from bundle_url", async () => {
  const begun = "8c426d4edf75cca9b1e95340254b71381a6b228d";
  expect(specDigest(await specOf(null, [begun]))).toBe(begun);
  expect(reveal((await specOf(null, [])).userData)).toContain("start.sh run");
});
