/** Requests that arrive while their service restarts. */
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { proxyKinds } from "@aether/core/internal/delivery/ingress/settings";
import { heldRequestsMax } from "@aether/core/internal/delivery/routing/bounds";
import type { Routing } from "@aether/core/internal/delivery/routing/spec";
import { latencyQuantileMs } from "@aether/core/internal/delivery/routing/traffic";
import { haproxyObstacle } from "./haproxy/haproxy.ts";
import { freePort, routingOf, sideOf } from "./testing/instance.ts";
import { Rig } from "./testing/rig.ts";
import { Stage } from "./testing/stage.ts";

const noHaproxy = await haproxyObstacle();
const restarting = (more: Partial<Routing> = {}): Routing =>
  routingOf([sideOf("r1", 10_000)], { heldSince: Date.now(), ...more });
const isPending = (answer: Promise<unknown>): Promise<boolean> => Promise.race([answer.then(() => false), sleep(700, true)]);

describe.each(proxyKinds.filter((proxy) => proxy === "builtin" || noHaproxy === null))("%s", (proxy) => {
  const s = new Stage();
  beforeAll(async () => {
    s.rig = new Rig({ address: "127.0.0.1", httpPort: await freePort(), httpsPort: await freePort(), proxy });
  });
  afterEach(() => s.clear());
  afterAll(() => s.rig.end());

  it("passes requests, uploads and websockets to the next instance, and counts neither an error nor the wait", async () => {
    const routes = [
      { host: "*", path: "/" },
      { host: "*", path: "/api", stripPrefix: true, allow: ["127.0.0.0/8"] },
    ] as const;
    await s.rig.route("shop", restarting({ routes }));
    const upload = "x".repeat(3_000_000);
    const answers = Promise.all([s.get("/"), s.get("/api/echo", { method: "POST" }, upload), s.socket()]);
    expect(await isPending(answers)).toBe(true);
    expect(s.rig.reportOf("shop")?.draining).toEqual([]);
    await sleep(1_500);

    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, await s.start("b"))], { routes }));
    const [plain, uploaded, socket] = await answers;
    socket.terminate();
    expect([plain.body, JSON.parse(uploaded.body).body === upload]).toEqual(["b", true]);
    const [{ errors, unanswered, latency } = expect.unreachable()] = await s.rig.entrance.traffic(["shop"]);
    expect([errors, unanswered]).toEqual([0, 0]);
    expect(latencyQuantileMs({ latency }, 0.5)).toBeLessThan(2_000);
  });

  it("holds a TCP connection with what it has sent", async () => {
    const routes = [{ port: await freePort() }] as const;
    await s.rig.route("db", restarting({ routes }));
    const client = connect(routes[0].port, "127.0.0.1");
    client.write("hello");
    const answer = once(client, "data");
    expect(await isPending(answer)).toBe(true);
    await s.rig.route("db", routingOf([sideOf("r1", 10_000, await s.start("b", "tcp"))], { routes }));
    expect(String(await answer)).toBe("b:hello");
    client.destroy();
  });

  it("answers 503 as soon as the hold ends without an instance, and at once during maintenance", async () => {
    await s.rig.route("shop", restarting());
    const answer = s.get("/");
    expect(await isPending(answer)).toBe(true);
    await s.rig.route("shop", { ...restarting(), maintenance: { retryAfterMs: 1_000 } });
    expect((await s.get("/")).body).toContain("maintenance");
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000)]));
    const began = performance.now();
    expect([(await answer).status, (await s.get("/")).status]).toEqual([503, 503]);
    expect(performance.now() - began).toBeLessThan(10_000);
  });

  it("holds only so many", async () => {
    await s.rig.route("shop", restarting());
    const statuses = new Array<number>();
    const answers = Array.from({ length: heldRequestsMax + 5 }, async () => statuses.push((await s.get("/")).status));
    await expect.poll(() => statuses).toEqual([503, 503, 503, 503, 503]);
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, await s.start("b"))], { concurrency: 50 }));
    await Promise.all(answers);
    expect(statuses.filter((status) => status === 200)).toHaveLength(heldRequestsMax);
  });

  it("holds a request for the queue's timeout, and holds none without a leader", async () => {
    const entrance = { ...s.rig.settings, limits: { queueMs: 2_000 }, closing: false, opened: 2, lasting: true };
    s.rig.put("entrance/edge", entrance);
    await s.rig.route("shop", restarting());
    const answer = s.get("/");
    expect([await isPending(answer), (await answer).status]).toEqual([true, 503]);
    s.rig.obey(1);
    await expect.poll(() => isPending(s.get("/"))).toBe(false);
  });
});
