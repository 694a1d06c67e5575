import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished, vi } from "vitest";
import { reasons, type Reason } from "@aether/core/internal/kernel/command";
import { deriveCa } from "@aether/node/internal/base/pki/cluster-ca";
import { serverTls } from "@aether/node/internal/base/pki/tls";
import { exit } from "../terminal/failure.ts";
import type { Api } from "./api.ts";
import { openHttpsApi } from "./https-api.ts";

const clusterId = "a".repeat(32);
const ca = await deriveCa("the cluster secret", "prod");
const material = async (role: "member" | "operator") => ({
  ca: ca.certificate,
  ...(await ca.issue({ clusterId, role, name: "x", hosts: [], days: 1 })),
});

/** Over a member that refuses so many requests, and then tells how many it has had. */
async function refusing(reason: Reason, times: number, meanwhile = (): void => {}): Promise<Api> {
  let asked = 0;
  const server = createServer(serverTls(await material("member")), (_, res) => {
    meanwhile();
    if (++asked > times) res.end(JSON.stringify({ asked }));
    else res.writeHead(reasons[reason].status).end(JSON.stringify({ reason, message: "not now", hint: "try again" }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const api = openHttpsApi([`127.0.0.1:${(server.address() as AddressInfo).port}`], {
    ...(await material("operator")),
    clusterId,
  });
  onTestFinished(() => {
    api.close();
    server.close();
  });
  return api;
}

it.each([
  ["POST", "overloaded"],
  ["POST", "no_leader"],
  ["GET", "overloaded"],
] as const)("repeats a %s that was refused as %s", async (method, reason) => {
  const api = await refusing(reason, 2);
  expect(await api.call(method, "/")).toEqual({ asked: 3 });
});

it.each([
  ["POST", "ambiguous"],
  ["POST", "not_ready"],
  ["POST", "conflict"],
  ["GET", "no_leader"],
] as const)("does not repeat a %s that was refused as %s", async (method, reason) => {
  const api = await refusing(reason, 1);
  await expect(api.call(method, "/")).rejects.toMatchObject({ reason });
});

it("ends with the member's refusal when its time is up", async () => {
  const api = await refusing("overloaded", Infinity);
  await expect(api.call("POST", "/", { timeoutMs: 2_000 })).rejects.toMatchObject({ code: exit.notReady, message: "not now" });
});

it("waits for a write until the member's deadline has passed, and so learns the cause", async () => {
  const api = await refusing("deadline", 1, () => void vi.advanceTimersByTime(10_100));
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  await expect(api.call("POST", "/")).rejects.toMatchObject({ reason: "deadline", message: "not now" });
});

it.each([
  [true, '{"asked":1}'],
  [false, "no connection within 2000 ms"],
])("waits for a slow handshake only if there is no other member (%s)", async (isOnlyMember, outcome) => {
  const server = createServer(serverTls(await material("member")), (_, res) => res.end('{"asked":1}'));
  await once(server.listen(0, "127.0.0.1"), "listening");
  server.prependListener("connection", () => void vi.advanceTimersByTime(9_000));
  const credentials = { ...(await material("operator")), clusterId };
  const api = openHttpsApi([`127.0.0.1:${(server.address() as AddressInfo).port}`], credentials, isOnlyMember);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => {
    vi.useRealTimers();
    api.close();
    server.close();
  });
  expect(await api.call("GET", "/").then(JSON.stringify, String)).toContain(outcome);
});
