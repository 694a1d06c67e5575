import { X509Certificate } from "node:crypto";
import { afterEach, expect, it, vi } from "vitest";
import { SyncCertificate } from "@aether/core/internal/delivery/certificate/commands";
import { certificates } from "@aether/core/internal/delivery/certificate/state";
import { renewalAt } from "@aether/core/internal/delivery/certificate/renewal";
import { SetRouting } from "@aether/core/internal/delivery/routing/commands";
import { sealedAt } from "@aether/core/internal/workloads/secret/state";
import { memberOf, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { routingOf } from "../../agent/delivery/ingress/testing/instance.ts";
import { deriveCa, deriveCaKey } from "../../base/pki/cluster-ca.ts";
import type { Reconciler } from "../../cluster/runner/controller.ts";
import { deriveSealingKey, unseal } from "../../workloads/secrets/seal.ts";
import { certificateIssuer } from "./controller.ts";

const host = "shop.test";
const path = "entrances/issued/shop.test";
const dayMs = 86_400_000;
let issuer: Reconciler | undefined;
afterEach(async () => issuer?.stop?.());

it("the cluster renews a certificate in the last third of its life, and at once when its secret has changed", async () => {
  const bench = readyCluster(1);
  const leader = memberOf("n1");
  bench.try(SetRouting.of("shop", { routing: routingOf([], { routes: [{ host, path: "/", tls: "cluster" }] }) }));
  bench.try(SyncCertificate.of(host, {}), leader);
  let secret = "a".repeat(32);
  const key = () => deriveSealingKey(deriveCaKey(secret, "test"));
  const row = () => bench.world.get(certificates, host)?.row ?? expect.unreachable();
  const wakeIn = vi.fn<(ms: number) => void>();

  /** One pass of a new leader, with what it begins. Resolves with the number of certificates so far. */
  async function revisionAt(now: number): Promise<number> {
    await issuer?.stop?.();
    issuer = certificateIssuer({
      keyring: async () => [key()],
      authority: () => deriveCa(secret, "test"),
      askAgents: async () => [],
    }).start({
      world: bench.world,
      isActive: () => true,
      wake: () => undefined,
      wakeIn,
      submit: async (command) => {
        bench.try(command, leader);
        return { ok: true, index: 0, version: 0, changed: true, replayed: false };
      },
    });
    await issuer.reconcile({ sweep: true, changed: new Map(), due: [] } as never, now);
    await issuer.stop?.();
    return row().revision;
  }

  expect(await revisionAt(Date.now())).toBe(1);
  const due = renewalAt(row(), row().issued?.issuer ?? "");
  expect(Math.round((due - Date.now()) / dayMs)).toBe(60);
  expect([await revisionAt(due - 5_000), wakeIn.mock.lastCall, await revisionAt(due)]).toEqual([1, [5_000], 2]);
  secret = "b".repeat(32);
  expect(await revisionAt(Date.now())).toBe(3);
  const leaf = new X509Certificate(unseal(key(), path, sealedAt(bench.world, path) ?? expect.unreachable()) ?? "");
  expect(leaf.verify(new X509Certificate((await deriveCa(secret, "test")).certificate).publicKey)).toBe(true);
  // For this leader the certificate is dated a day ahead, as one is that a wrong clock has issued.
  expect([await revisionAt(Date.now()), await revisionAt(Date.now() - dayMs)]).toEqual([3, 4]);
});
