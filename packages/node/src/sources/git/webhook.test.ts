import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { World } from "@aether/core/internal/kernel/world";
import { webhookPath } from "@aether/core/internal/sources/git-source/state";
import { expect, it, onTestFinished } from "vitest";
import { webhookServer } from "./webhook.ts";

/** The status with which a source that has this secret answers. */
async function call(secret: string, headers: Record<string, string>, body: string): Promise<number> {
  const world = { get: () => ({ row: { spec: { webhookSecret: "git/hook" } } }) } as unknown as World;
  const answer = webhookServer({
    world: () => world,
    lookUp: () => Promise.resolve(secret),
    wake: () => Promise.resolve(true),
    onRefused: () => undefined,
  });
  const server = createServer((request, response) => void answer(request, response)).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return (await fetch(`http://127.0.0.1:${port}${webhookPath}fleet`, { method: "POST", headers, body })).status;
}

it("takes a webhook that GitLab has signed with its signing token", async () => {
  const token = "whsec_dGhlIGtleSBvZiB0aGlzIHRlc3Q=";
  // printf '7.1800000000.{}' | openssl dgst -sha256 -hmac 'the key of this test' -binary | base64
  const signature = "v1,rDYHqN16erUjxkTE41gDffAdTfoNyM6cRIWUl4R/kwo=";
  const headers = { "webhook-id": "7", "webhook-timestamp": "1800000000", "webhook-signature": `v1,b2xk ${signature}` };
  expect(await call(token, headers, "{}")).toBe(202);
  expect(await call(token, headers, "[]")).toBe(401);
  expect(await call(token, { ...headers, "webhook-id": "8" }, "{}")).toBe(401);
  expect(await call("whsec_b3RoZXI=", headers, "{}")).toBe(401);
  expect(await call(token, {}, "{}")).toBe(401);
});
