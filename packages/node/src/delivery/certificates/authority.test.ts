/** The leader against an ACME server that limits its rate, and asks for early renewals (RFC 9773). */
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { execFileSync } from "node:child_process";
import { expect, it, onTestFinished } from "vitest";
import { acmeId, RecordCertificate, SetAcmeServer, SyncCertificate } from "@aether/core/internal/delivery/certificate/commands";
import { certificates } from "@aether/core/internal/delivery/certificate/state";
import { renewalAt } from "@aether/core/internal/delivery/certificate/renewal";
import { SetRouting } from "@aether/core/internal/delivery/routing/commands";
import { SetSecret } from "@aether/core/internal/workloads/secret/commands";
import { clusterId, memberOf, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { routingOf } from "../../agent/delivery/ingress/testing/instance.ts";
import { deriveCa, deriveCaKey } from "../../base/pki/cluster-ca.ts";
import { seal, deriveSealingKey } from "../../workloads/secrets/seal.ts";
import { certificateIssuer } from "./controller.ts";

const host = "shop.test";
const hourMs = 3_600_000;
const dayMs = 86_400_000;
const ca = await deriveCa("s".repeat(32), "acme");
const key = deriveSealingKey(deriveCaKey("s".repeat(32), "acme"));
/** The example of RFC 9773, 4.1. */
const certificateId = "aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE";
const request =
  "req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=shop.test -set_serial 0x87654321 " +
  "-addext 2.5.29.35=DER:3016801469885B6B87464041E1B37B847BA0AE2CDE01C8D4";
const pem = execFileSync("openssl", request.split(" "), { stdio: "pipe" });

/**
 * The host has a certificate of 90 days from day 0. The server refuses every order: one that replaces with 409, any other with 429.
 * A rebuilt cluster has only the certificate's secret.
 */
async function start({ isRebuilt = false } = {}) {
  const { certificate: cert, key: serverKey } = await ca.issue({
    clusterId,
    role: "member",
    name: "n1",
    hosts: ["127.0.0.1"],
    days: 1,
  });
  const seen = { asked: [] as string[], orders: [] as unknown[], windowDay: 59, retryAfter: "7200", isIssuer: true };
  const server = createServer({ cert, key: serverKey }, (incoming, response) => {
    void text(incoming).then((body) => {
      const { url = "" } = incoming;
      response
        .setHeader("replay-nonce", "abc")
        .setHeader("location", `${base}/account`)
        .setHeader("content-type", "application/json");
      if (url === "/order") {
        const { replaces } = JSON.parse(Buffer.from(JSON.parse(body).payload, "base64url").toString());
        seen.orders.push(replaces);
        return response
          .writeHead(replaces === undefined ? 429 : 409, { "retry-after": seen.retryAfter })
          .end('{"detail": "not now"}');
      }
      if (url.startsWith("/info/")) seen.asked.push(url);
      if (url.startsWith("/info/") && !seen.isIssuer) return response.writeHead(404).end("{}");
      const first = new Date(seen.windowDay * dayMs);
      const last = new Date((seen.windowDay + 1) * dayMs);
      const links = {
        newNonce: `${base}/nonce`,
        newAccount: `${base}/account`,
        newOrder: `${base}/order`,
        renewalInfo: `${base}/info`,
      };
      return response.end(JSON.stringify({ ...links, suggestedWindow: { start: first, end: last } }));
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const base = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const bench = readyCluster(1);
  const leader = memberOf("n1");
  bench.try(SetAcmeServer.of(acmeId, { server: { directory: `${base}/directory`, email: null, ca: ca.certificate } }));
  bench.try(SetRouting.of("shop", { routing: routingOf([], { routes: [{ host, path: "/", tls: "acme" }] }) }));
  bench.try(SyncCertificate.of(host, {}), leader);
  const issued = { issuer: `${base}/directory`, notBefore: 0, notAfter: 90 * dayMs };
  const sealed = seal(key, `entrances/issued/${host}`, pem);
  if (isRebuilt) bench.try(SetSecret.of(`entrances/issued/${host}`, { sealed }));
  else bench.try(RecordCertificate.of(host, { ...issued, source: "acme", sealed }), leader);
  let wakes = 0;
  const issuer = certificateIssuer({ keyring: async () => [key], authority: async () => ca, askAgents: async () => [] }).start({
    world: bench.world,
    isActive: () => true,
    wake: () => void wakes++,
    wakeIn: () => undefined,
    submit: async (command) => {
      bench.try(command, leader);
      return { ok: true, index: 0, version: 0, changed: true, replayed: false };
    },
  });
  onTestFinished(async () => {
    await issuer.stop?.();
    server.close();
  });
  const reconcile = async (day: number) => issuer.reconcile({ sweep: true, changed: new Map(), due: [] } as never, day * dayMs);
  /** A pass that must begin something, until that has ended. */
  const workAt = async (day: number) => {
    const before = wakes;
    await reconcile(day);
    await expect.poll(() => wakes, { timeout: 20_000 }).toBeGreaterThan(before);
  };
  const pauseMs = () => {
    const row = bench.world.get(certificates, host)?.row ?? expect.unreachable();
    return renewalAt({ ...row, issued: null }, issued.issuer) - (row.failure?.at ?? NaN);
  };
  return { seen, reconcile, workAt, pauseMs, issued: () => bench.world.get(certificates, host)?.row.issued };
}

it(
  "asks four times a day when to renew, and renews a revoked certificate at once, as its replacement",
  { timeout: 60_000 },
  async () => {
    const { seen, reconcile, workAt, pauseMs } = await start();
    await workAt(1);
    await reconcile(1.2);
    seen.windowDay = 0;
    await workAt(1.25);
    expect([seen.asked, seen.orders]).toEqual([[`/info/${certificateId}`, `/info/${certificateId}`], []]);
    await workAt(1.25);
    expect([seen.orders, pauseMs()]).toEqual([[certificateId, undefined], 2 * hourMs]);
  },
);

it("a rebuilt cluster goes on with the certificate of its backup, and orders none", { timeout: 60_000 }, async () => {
  const { seen, workAt, issued } = await start({ isRebuilt: true });
  await workAt(1);
  expect(seen.orders).toEqual([]);
  expect(issued()?.issuer).toMatch(/\/directory$/);
});

it("it orders one if that of the backup is from another authority, or has expired", { timeout: 60_000 }, async () => {
  const foreign = await start({ isRebuilt: true });
  foreign.seen.isIssuer = false;
  const expired = await start({ isRebuilt: true });
  await Promise.all([foreign.workAt(1), expired.workAt(Date.now() / dayMs + 60)]);
  for (const { seen, issued } of [foreign, expired]) expect([seen.orders, issued()]).toEqual([[undefined], null]);
});

it("obeys a Retry-After that is a date, for a week at most", { timeout: 60_000 }, async () => {
  const { seen, workAt, pauseMs } = await start();
  seen.retryAfter = new Date(Date.now() + 400 * dayMs).toUTCString();
  await workAt(61);
  expect(pauseMs()).toBe(7 * dayMs);
});
