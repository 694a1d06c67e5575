import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { createServer } from "node:net";
import { DashboardLinkCreated, DashboardSessionEnded } from "@aether/core/internal/identity/dashboard-login/events";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { registry } from "@aether/core/internal/registry";
import { clusterId, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { expect, it, onTestFinished } from "vitest";
import { deriveCa } from "../../base/pki/cluster-ca.ts";
import { randomLoopback } from "../../testing/loopback.ts";
import { DashboardService, type DashboardParts } from "./service.ts";

it("a member on a network serves TLS only while a direct link exists, and outlives a port that is taken", async () => {
  const host = randomLoopback();
  const port = 16_400;
  const ca = await deriveCa("the secret", "test");
  const tls = { ca: ca.certificate, ...(await ca.issue({ clusterId, role: "member", name: "n1", hosts: [host], days: 1 })) };
  const squatter = createServer();
  await once(squatter.listen(port, host), "listening");
  const { world } = readyCluster(1);
  const warnings: string[] = [];
  let refusal: Rejection | null = null;
  const body = Buffer.from("page");
  const service = new DashboardService({
    store: { world },
    registry,
    clock: () => 0,
    checkAccess: () => refusal,
    tls,
    listen: { host, port: 7_400 },
    advertise: "member.example:7400",
    files: () => Promise.resolve(new Map([["/", { type: "text/html", etag: '"1"', body, gzip: body }]])),
    log: { info: () => undefined, warn: (event: string) => warnings.push(event) },
  } as unknown as DashboardParts);
  onTestFinished(() => service.stop());
  const link = (id: string, direct: boolean) =>
    DashboardLinkCreated.of(id, {
      name: "ann",
      role: "viewer",
      issue: 1,
      notAfter: 1,
      ttlMs: 1_000,
      direct,
      hash: "9c".repeat(32),
      until: 1,
    });
  const page = async () =>
    ((await once(get({ host, port, ca: ca.certificate, agent: false }), "response")) as [IncomingMessage])[0].resume();

  world.apply([link("a".repeat(12), false)]);
  expect(await service.place()).toEqual({ origin: null, fault: null });
  world.apply([link("b".repeat(12), true)]);
  await service.place();
  expect([(await service.place()).fault, warnings]).toEqual([expect.stringContaining("EADDRINUSE"), ["dashboard-port-closed"]]);
  await once(squatter.close(), "close");
  expect(await service.place()).toEqual({ origin: `https://member.example:${port}`, fault: null });
  expect((await page()).statusCode).toBe(200);
  refusal = reject("unauthenticated", "ann was revoked");
  expect((await service.place()).origin).toBeNull();
  refusal = null;
  world.apply([DashboardSessionEnded.of("b".repeat(12), { name: "ann", why: "expired" })]);
  await service.place();
  await expect(page()).rejects.toThrow("ECONNREFUSED");
});
