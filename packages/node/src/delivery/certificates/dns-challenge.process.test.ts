/** The leader obtains wildcard certificates from pebble, which asks a real BIND. */
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { acmeId, SetAcmeServer, SetAcmeZone, SyncCertificate } from "@aether/core/internal/delivery/certificate/commands";
import { acmeZones, certificates } from "@aether/core/internal/delivery/certificate/state";
import { hostedZone, zone as sampleZone } from "@aether/core/internal/delivery/certificate/testing/samples";
import type { AcmeZone } from "@aether/core/internal/delivery/certificate/zone-events";
import { SetRouting } from "@aether/core/internal/delivery/routing/commands";
import { memberOf, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { sealedAt } from "@aether/core/internal/workloads/secret/state";
import { freePort, routingOf } from "../../agent/delivery/ingress/testing/instance.ts";
import { deriveCa, deriveCaKey } from "../../base/pki/cluster-ca.ts";
import { deriveSealingKey, unseal } from "../../workloads/secrets/seal.ts";
import { digShort, hasDig, namedProgram, startBind } from "../dns/testing/servers.ts";
import { certificateIssuer } from "./controller.ts";
import { startFakeDnsApi } from "./testing/fake-dns-api.ts";
import { hasPebble, startPebble } from "./testing/pebble.ts";

const key = deriveSealingKey(deriveCaKey("s".repeat(32), "dns"));
const leader = memberOf("n1");
const patience = { timeout: 40_000 };

async function start(hosts: readonly string[], records = "") {
  const folder = mkdtempSync(join(tmpdir(), "dns-challenge-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const bind = await startBind(join(folder, "primary"), records);
  onTestFinished(bind.stop);
  const { directory, caFile } = await startPebble(folder, await freePort(), bind.server);
  const bench = readyCluster(1);
  bench.try(SetAcmeServer.of(acmeId, { server: { directory, email: null, ca: readFileSync(caFile, "utf8") } }));
  bench.try(
    SetRouting.of("shop", { routing: routingOf([], { routes: hosts.map((host) => ({ host, path: "/", tls: "acme" })) }) }),
  );
  for (const host of hosts) bench.try(SyncCertificate.of(host, {}), leader);

  /** Returns the function that ends its term. What it submits after that is lost. */
  function lead(secret = bind.keyFile): () => Promise<void> {
    let isLeading = true;
    const ports = {
      keyring: async () => [key] as const,
      authority: () => deriveCa("s".repeat(32), "dns"),
      askAgents: async () => [],
    };
    const issuer = certificateIssuer({ ...ports, readZoneKey: async () => secret }).start({
      world: bench.world,
      isActive: () => isLeading,
      wake: () => undefined,
      wakeIn: () => undefined,
      submit: async (command) => {
        if (isLeading) bench.try(command, leader);
        return { ok: true, index: 0, version: 0, changed: true, replayed: false };
      },
    });
    // The bench's clock stands still, and so does this one. No failed attempt is repeated by itself.
    const passes = setInterval(() => void issuer.reconcile({ sweep: true, changed: new Set(), due: [] }, 1), 100);
    const end = async (): Promise<void> => {
      isLeading = false;
      clearInterval(passes);
      await issuer.stop?.();
    };
    onTestFinished(end);
    return end;
  }

  const setZone = (more: Partial<AcmeZone> = {}, name = "example.test") =>
    bench.try(SetAcmeZone.of(name, { zone: { ...sampleZone, server: bind.server, delegated: [], ...more } }));
  /** The names in the host's certificate, or why it has none. */
  function outcome(host: string): string | undefined {
    const { secret = "", failure } = bench.world.get(certificates, host)?.row ?? {};
    const sealed = sealedAt(bench.world, secret);
    return sealed === undefined ? failure?.message : new X509Certificate(unseal(key, secret, sealed) ?? "").subjectAltName;
  }
  const txt = (name: string) => digShort(bind.server, name, "TXT");
  return {
    bench,
    bind,
    folder,
    lead,
    setZone,
    outcome,
    txt,
    noted: () => bench.world.get(acmeZones, "example.test")?.row.records,
  };
}

describe.skipIf(!hasPebble || !hasDig || namedProgram === undefined)("the DNS challenge", () => {
  it("proves a wildcard beside its apex, and a delegated domain, and leaves only the records of others", async () => {
    const hosts = ["*.example.test", "example.test", "*.far.example.test"];
    const records = '_acme-challenge TXT "theirs"\n_acme-challenge.far CNAME far.example.test.example.test.\n';
    const { lead, setZone, outcome, txt, noted } = await start(hosts, records);
    setZone({ delegated: ["far.example.test"] });
    lead();
    await expect.poll(() => hosts.map(outcome), patience).toEqual(hosts.map((host) => `DNS:${host}`));
    await expect.poll(noted, patience).toEqual([]);
    expect([await txt("_acme-challenge.example.test"), await txt("far.example.test.example.test")]).toEqual([['"theirs"'], []]);
  });

  it.each(["cloudflare", "hetzner"] as const)(
    "proves hosts at %s, through a lost answer, and names a wrong token or zone",
    async (provider) => {
      const hosts = ["*.example.test", "example.test", "wiki.example.test"];
      const { bench, bind, lead, outcome, txt, noted } = await start([...hosts, "closed.test"]);
      const api = await startFakeDnsApi(provider, bind);
      await api.add("_acme-challenge.example.test", '"theirs"', 3_600);
      const setZones = () => {
        for (const name of ["example.test", "closed.test"])
          bench.try(SetAcmeZone.of(name, { zone: { ...hostedZone, provider, propagationMs: 6_000 } }));
      };
      setZones();
      const depose = lead("an-expired-token");
      await expect.poll(() => outcome("example.test"), patience).toContain("check that the token");
      await depose();

      api.loseNextAnswer();
      setZones();
      lead(`${api.token}\n`);
      await expect.poll(() => hosts.map(outcome), patience).toEqual(hosts.map((host) => `DNS:${host}`));
      await expect.poll(() => outcome("closed.test"), patience).toContain("has no zone closed.test");
      await expect.poll(noted, patience).toEqual([]);
      expect(await txt("_acme-challenge.example.test")).toEqual(['"theirs"']);
      expect(await txt("_acme-challenge.wiki.example.test")).toEqual([]);
    },
  );

  it("waits for a name server that lags, and a new leader removes the record that the last one left", async () => {
    const { folder, lead, setZone, outcome, txt, noted } = await start(["*.example.test", "*.closed.test"]);
    const lagging = await startBind(join(folder, "lagging"));
    onTestFinished(lagging.stop);
    setZone({ nameServers: [lagging.server] });
    setZone({}, "closed.test");
    const depose = lead();
    await expect.poll(() => txt("_acme-challenge.example.test"), patience).toHaveLength(1);
    await expect.poll(() => outcome("*.closed.test"), patience).toContain("allow the key aether to update it");
    await depose();
    expect([outcome("*.example.test"), noted()?.length]).toEqual([undefined, 1]);

    setZone({ nameServers: [lagging.server], propagationMs: 1_000 });
    lead();
    await expect.poll(() => outcome("*.example.test"), patience).toContain(`${lagging.server} still lacks`);
    setZone();
    await expect.poll(() => outcome("*.example.test"), patience).toBe("DNS:*.example.test");
    await expect.poll(noted, patience).toEqual([]);
    expect(await txt("_acme-challenge.example.test")).toEqual([]);
  });
});
