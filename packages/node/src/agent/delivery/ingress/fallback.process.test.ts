/** A side whose instances take no connection, while the routing still lists them. */
import { once } from "node:events";
import { createServer } from "node:http";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { proxyKinds } from "@aether/core/internal/delivery/ingress/settings";
import { haproxyObstacle } from "./haproxy/haproxy.ts";
import { freePort, routingOf, sideOf } from "./testing/instance.ts";
import { Rig } from "./testing/rig.ts";
import { Stage } from "./testing/stage.ts";

const noHaproxy = await haproxyObstacle();
const rules = [{ by: "header", name: "side", value: "new", side: "new" } as const];

describe.each(proxyKinds.filter((proxy) => proxy === "builtin" || noHaproxy === null))("%s", (proxy) => {
  const s = new Stage();
  beforeAll(async () => {
    s.rig = new Rig({ address: "127.0.0.1", httpPort: await freePort(), httpsPort: await freePort(), proxy });
  });
  afterEach(() => s.clear());
  afterAll(() => s.rig.end());
  const post = (path = "/") => s.get(path, { method: "POST", headers: { side: "new" } }, "x");

  it("gives a dead side's requests to the other, counts them as its errors, and returns when it lives", async () => {
    const a = await s.start("a");
    const b = await s.start("b");
    await s.rig.route("shop", routingOf([sideOf("old", 5_000, a), sideOf("new", 5_000, b)], { rules }));
    b.kill();
    const answers = await Promise.all(Array.from({ length: 6 }, () => post()));
    expect(answers.map(({ body }) => body).join("")).toBe("aaaaaa");
    expect(await s.rig.entrance.traffic(["shop"])).toMatchObject([
      { side: "old", errors: 0 },
      { side: "new", requests: 6, errors: 6 },
    ]);
    for (const socket of await Promise.all(Array.from({ length: 8 }, () => s.socket()))) socket.terminate();
    const again = createServer((_, response) => response.end("b")).listen(b.port, "127.0.0.1");
    await once(again, "listening");
    await expect.poll(async () => (await post()).body).toBe("b");
    again.close().closeAllConnections();
  });

  it("drains the instance that stands in", async () => {
    const a = await s.start("a");
    const b = await s.start("b");
    const c = await s.start("c");
    await s.rig.route("held", routingOf([sideOf("old", 5_000, a), sideOf("new", 5_000, b)], { rules }));
    b.kill();
    const held = post("/hold");
    await expect.poll(() => a.held.length).toBe(1);
    await s.rig.route("held", routingOf([sideOf("old", 10_000, c)]));
    expect(s.rig.reportOf("held")?.draining).toContain("a");
    a.held[0]?.end("late");
    expect((await held).body).toBe("late");
    await expect.poll(() => s.rig.reportOf("held")?.draining).toEqual([]);
    expect(s.rig.warnings).toEqual([]);
  });

  it("gives nothing to a side without a share", async () => {
    const a = await s.start("a");
    const b = await s.start("b");
    await s.rig.route("dark", routingOf([sideOf("old", 0, a), sideOf("new", 10_000, b)]));
    b.kill();
    expect((await post()).status).toBe(503);
  });
});
