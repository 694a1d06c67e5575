import { expect, it } from "vitest";
import { SyncCertificate } from "@aether/core/internal/delivery/certificate/commands";
import { certificateEnding } from "@aether/core/internal/delivery/certificate/conditions";
import { certificates } from "@aether/core/internal/delivery/certificate/state";
import { SetRouting } from "@aether/core/internal/delivery/routing/commands";
import { memberOf, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { runPass } from "../../cluster/runner/testing/run-pass.ts";
import { routingOf } from "../../agent/delivery/ingress/testing/instance.ts";
import { deriveCa } from "../../base/pki/cluster-ca.ts";
import { certificateInspector } from "./inspector.ts";

const dayMs = 86_400_000;

async function issue(name: string, days: number): Promise<string> {
  const authority = await deriveCa("s".repeat(32), "own");
  const { certificate, key } = await authority.issueEdge([name], days);
  return `${certificate}\n${key}`;
}

/** Routes the host with a secret that holds `pem`, lets the leader inspect it, and returns the alert's finding after some days. */
async function inspected(host: string, pem: string | null) {
  const bench = readyCluster(1);
  const leader = memberOf("n1");
  bench.try(SetRouting.of("shop", { routing: routingOf([], { routes: [{ host, path: "/", tls: { secret: "tls/shop" } }] }) }));
  bench.try(SyncCertificate.of(host, {}), leader);
  const fetched = pem === null ? { fault: "there is no secret", isOutage: false } : { value: btoa(pem) };
  const inspector = certificateInspector({ readSecrets: async () => [fetched] }).start({
    world: bench.world,
    isActive: () => true,
    wake: () => undefined,
    wakeIn: () => undefined,
    submit: () => expect.unreachable(),
  });
  const pass = async () => runPass(inspector, { sweep: true, changed: new Set(), due: [] }, Date.now());
  for (const command of await pass()) bench.try(command, leader);
  expect(await pass()).toEqual([]);
  const { row } = bench.world.get(certificates, host) ?? expect.unreachable();
  return (days: number) => certificateEnding.check(row, host, bench.world, Date.now() + days * dayMs);
}

it("a certificate of a year raises the alert 30 days before its end, and says when it has expired", async () => {
  const after = await inspected("shop.test", await issue("shop.test", 365));
  expect(after(330)).toBeNull();
  expect(after(340)).toMatchObject({ severity: "warning", next: { command: "aether secret set tls/shop -" } });
  expect(after(360)).toMatchObject({ severity: "critical", summary: expect.stringContaining("ends on") });
  expect(after(366)).toMatchObject({ severity: "critical", summary: expect.stringContaining("has expired") });
  expect(after(-2)).toMatchObject({ summary: expect.stringContaining("is not valid before") });
});

it.each([
  ["shop.test", "other.test", false],
  ["eu.shop.test", "*.shop.test", true],
  ["shop.test", "*.shop.test", false],
  ["*.shop.test", "*.shop.test", true],
  ["*.shop.test", "eu.shop.test", false],
])("a route of %s with a certificate for %s: accepted is %s", async (host, name, isAccepted) => {
  const after = await inspected(host, await issue(name, 90));
  const refusal = expect.objectContaining({ summary: expect.stringContaining(`does not name ${host}`) });
  expect(after(0)).toEqual(isAccepted ? null : refusal);
});

it("a secret that is no certificate raises the alert, and one that only the entrances have does not", async () => {
  expect((await inspected("shop.test", "hunter2"))(0)).toMatchObject({ summary: expect.stringContaining("no private key") });
  expect((await inspected("shop.test", null))(0)).toBeNull();
});
