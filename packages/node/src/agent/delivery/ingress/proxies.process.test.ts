/** The same stories for HAProxy and the built-in proxy. */
import { once } from "node:events";
import { mkdirSync, readFileSync, readdirSync, rmdirSync } from "node:fs";
import { Agent } from "node:http";
import { Agent as SecureAgent, request as secureRequest } from "node:https";
import { connect, createServer } from "node:net";
import { text } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { setTimeout as sleep } from "node:timers/promises";
import * as fc from "fast-check";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import type { WebSocket } from "ws";
import { killAfterMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { proxyKinds } from "@aether/core/internal/delivery/ingress/settings";
import { latencyQuantileMs, noTraffic, TrafficMeter } from "@aether/core/internal/delivery/routing/traffic";
import { deriveCa } from "../../../base/pki/cluster-ca.ts";
import { processOf } from "../../workloads/runtime/processes.ts";
import { obstacleAt } from "../../helper-process/free-port.ts";
import { haproxyObstacle } from "./haproxy/haproxy.ts";
import { freePort, get, routingOf, sideOf } from "./testing/instance.ts";
import { Rig } from "./testing/rig.ts";
import { Stage } from "./testing/stage.ts";
import { bucketOf, digestOf } from "./sticky-sessions.ts";

const noHaproxy = await haproxyObstacle();

for (const proxy of proxyKinds)
  describe.skipIf(proxy === "haproxy" && noHaproxy !== null)(proxy, () => {
    stories(proxy);
  });

function stories(proxy: (typeof proxyKinds)[number]): void {
  const stage = new Stage();
  beforeAll(async () => {
    stage.rig = new Rig({ address: "127.0.0.1", httpPort: await freePort(), httpsPort: await freePort(), proxy });
  });
  afterEach(() => stage.clear());
  afterAll(() => stage.rig.end());
  for (const tell of [routes, splits, drains, counters, connections, tls, failures]) tell(stage);
}

const times = <T>(count: number, f: (at: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, (_, at) => f(at)));

async function echoOf(socket: WebSocket): Promise<string> {
  socket.send("hi");
  return String((await once(socket, "message"))[0]);
}

function routes(s: Stage): void {
  it("takes the longest path of the host, by whole segments, and then those of any host", async () => {
    const table = { shop: ["shop.test", "/"], api: ["shop.test", "/api"], docs: ["*", "/docs"] } as const;
    for (const [id, [host, path]] of Object.entries(table))
      await s.rig.route(id, routingOf([sideOf("r1", 10_000, await s.start(id))], { routes: [{ host, path }] }));
    const paths = ["/", "/api", "/api/cart?x=1", "/api?/", "/apis", "/API", "/docs", `/api/${"x".repeat(7_000)}`];
    const found = await Promise.all(paths.map((path) => s.who(path, { host: "Shop.TEST.:8080" })));
    expect(found).toEqual(["shop", "api", "api", "api", "shop", "shop", "shop", "api"]);
    expect(await s.who("/docs/a", { host: "[::1]:80" })).toBe("docs");
    expect(await s.get("/api", { headers: { host: "shop.test.other" } })).toMatchObject({ status: 404 });
    expect(await s.get("/.well-known/aether/entrance")).toMatchObject({ status: 200 });
    s.rig.put("routing/api", undefined);
    await s.rig.route("docs", routingOf([], { routes: [{ host: "*", path: "/docs" }] }));
    expect([await s.who("/api", { host: "shop.test" }), (await s.get("/docs")).status]).toEqual(["shop", 503]);
  });

  it("passes bodies and headers, and names the client", async () => {
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, await s.start("a"))]));
    const body = "ü".repeat(500_000);
    for (const framing of [{}, { "transfer-encoding": "chunked" }]) {
      const got = await s.get("/echo?a=%20", { method: "PUT", headers: { "x-forwarded-proto": "https", ...framing } }, body);
      const headers = { "x-forwarded-for": "127.0.0.1", "x-forwarded-proto": "http" };
      expect(JSON.parse(got.body)).toMatchObject({ url: "/echo?a=%20", headers, body });
      expect(got.headers["set-cookie"]).toEqual(["a=1", "b=2"]);
    }
    const old = connect(s.rig.settings.httpPort, "127.0.0.1");
    old.write("GET / HTTP/1.0\r\n\r\n");
    expect(await text(old)).toMatch(/^HTTP\/1.[01] 200 .*\r\n\r\na$/s);
  });

  it("outlives damaged requests", async () => {
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, await s.start("a"))]));
    const guard = s.rig.folder.leaderOf("proxy")?.pid;
    const starts = [
      "GET /",
      "POST /echo",
      "GET /socket",
      "OPTIONS *",
      "GET http://x/y",
      "CONNECT x:1",
      "GET /\u00FF%",
      "HEAD /drop",
    ];
    const framing = [
      "Content-Length: 3",
      "Transfer-Encoding: chunked",
      "Transfer-Encoding: gzip",
      "Expect: 100-continue",
      "Trailer: x",
    ];
    const others = ["Host: x", "Host:", "Connection: upgrade", "Upgrade: websocket", "Connection: content-length", "X: \u00FF"];
    const parts = fc.tuple(
      fc.constantFrom(...starts),
      fc.constantFrom("1.0", "1.1"),
      fc.shuffledSubarray([...framing, ...others], { maxLength: 4 }),
    );
    for (const [start, version, headers] of await fc.sample(parts, { seed: 17, numRuns: 150 })) {
      const client = connect(s.rig.settings.httpPort, "127.0.0.1").on("error", () => undefined);
      client.write([`${start} HTTP/${version}`, ...headers, "", "0", "", ""].join("\r\n"), "latin1");
      await Promise.race([once(client, "data").catch(() => undefined), sleep(10)]);
      client.destroy();
    }
    expect([await s.who("/"), s.rig.folder.leaderOf("proxy")?.pid]).toEqual(["a", guard]);
  });

  it("keeps users' text as text", async () => {
    const a = await s.start("a");
    const b = await s.start("b");
    const path = "/a;quit/$HOME/%5B(x)*'";
    const rules = [{ by: "header", name: "x-$.*#|`", value: '; del map \\d+ "<< %[src]', side: "b" } as const];
    await s.rig.route(
      "odd",
      routingOf([sideOf("a", 10_000, a), sideOf("b", 0, b)], { routes: [{ host: "odd.test", path }], rules }),
    );
    const who = (value: string) => s.who(path, { host: "odd.test", "x-$.*#|`": value });
    expect([await who('; del map \\d+ "<< %[src]'), await who('; del map 1 "<< %[src]')]).toEqual(["b", "a"]);
    expect(s.rig.folder.read("haproxy.cfg")).not.toMatch(/odd|quit/);
  });
}

function splits(s: Stage): void {
  it("gives three variants their shares, and rules their say", async () => {
    const a = await s.start("a");
    const b = await s.start("b");
    const c = await s.start("c");
    const d = await s.start("d");
    const sides = [sideOf("a", 6_000, a), sideOf("b", 3_000, b), sideOf("c", 1_000, c), sideOf("d", 0, d), sideOf("none", 0)];
    const rules = [
      { by: "header", name: "X-Side", value: "none", side: "none" },
      { by: "header", name: "X-Side", value: "d", side: "d" },
      { by: "cookie", name: "beta", value: "yes", side: "c" },
    ] as const;
    await s.rig.route("shop", routingOf(sides, { rules }));
    const agent = new Agent({ keepAlive: true, maxSockets: 4 });
    const drawn = await times(600, async () => (await s.get("/", { agent })).body);
    agent.destroy();
    // Five standard deviations.
    for (const [side, count] of Object.entries({ a: 360, b: 180, c: 60 }))
      expect(Math.abs(drawn.filter((one) => one === side).length - count)).toBeLessThan(5 * Math.sqrt(count * (1 - count / 600)));
    expect(drawn).not.toContain("d");
    await s.rig.route("shop", routingOf([sideOf("a", 10_000, a), sideOf("c", 0, c), ...sides.slice(3)], { rules }));
    const asked = [{ "x-side": "d", cookie: "beta=yes" }, { cookie: "x=1; beta=yes; y=2" }, { cookie: "beta=yes" }];
    const missed = [{ "x-side": "none" }, { "x-side": "dd" }, { "y-x-side": "d" }, { cookie: "nobeta=yes; beta=yess" }];
    expect((await Promise.all([...asked, ...missed].map((headers) => s.who("/", headers)))).join("")).toBe("dccaaaa");
  });

  it("keeps visitors on the side that every other entrance would choose", async () => {
    const a = await s.start("a");
    const b = await s.start("b");
    for (const split of [2_500, 6_000]) {
      await s.rig.route("shop", routingOf([sideOf("a", 10_000 - split, a), sideOf("b", split, b)], { sticky: "d7" }));
      const sideFor = (visitor: string) => (bucketOf(visitor, digestOf("d7")) < 10_000 - split ? "a" : "b");
      const known = await times(30, (at) => s.get("/", { headers: { cookie: `x=1; aether_id=v${at}` } }));
      expect(known.map(({ body, headers }) => [body, headers["set-cookie"]])).toEqual(
        known.map((_, at) => [sideFor(`v${at}`), undefined]),
      );
      for (const { body, headers } of await times(10, () => s.get("/")))
        expect(body).toBe(sideFor(/^aether_id=([\w-]{36}); /.exec(headers["set-cookie"]?.[0] ?? "")?.[1] ?? "none"));
    }
  });

  it("loses no request in releases whose old instances are killed once they are drained", async () => {
    let old = await s.start("i0");
    await s.rig.route("shop", routingOf([sideOf("r0", 10_000, old)]));
    const lost = await s.underLoad(async () => {
      for (let release = 1; release <= 12; release++) {
        const next = await s.start(`i${release}`);
        await s.rig.route("shop", routingOf([sideOf(`r${Math.floor(release / 2)}`, 10_000, next)]));
        expect(await s.who("/")).toBe(next.id);
        await expect.poll(() => s.rig.reportOf("shop")?.draining, { interval: 5 }).toEqual([]);
        old.kill();
        old = next;
      }
    });
    expect([lost, s.rig.warnings]).toEqual([[], []]);
  });

  it("takes more sides than HAProxy has pools at first", async () => {
    const one = await s.start("a");
    const sides = Array.from({ length: 8 }, (_, at) => sideOf(`r${at}`, 1_250, { ...one, id: `i${at}` }));
    for (let at = 0; at < 10; at++)
      await s.rig.route(`s${at}`, routingOf(sides, { routes: [{ host: `s${at}.test`, path: "/" }] }));
    expect((await times(10, (at) => s.who("/", { host: `s${at}.test` }))).join("")).toBe("aaaaaaaaaa");
    expect(s.rig.warnings).toEqual([]);
  });
}

function drains(s: Stage): void {
  it("reports an old instance until its request and its websocket have ended", async () => {
    const a = await s.start("a");
    const b = await s.start("b");
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, a)]));
    const socket = await s.socket();
    const held = s.who("/hold");
    await expect.poll(() => a.held.length).toBe(1);
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, b)]));
    expect([s.rig.reportOf("shop")?.draining, await s.who("/")]).toEqual([["a"], "b"]);
    a.held[0]?.end("late");
    expect([await held, await echoOf(socket)]).toEqual(["late", "a:hi"]);
    await s.rig.route("shop", routingOf([sideOf("r2", 10_000, b)]));
    expect(s.rig.reportOf("shop")?.draining).toEqual(["a"]);
    socket.close();
    await expect.poll(() => s.rig.reportOf("shop")?.draining).toEqual([]);
  });

  it("cuts requests and websockets, each at its own limit", async () => {
    const a = await s.start("a");
    const b = await s.start("b");
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, a)]));
    const socket = await s.socket();
    const held = s.get("/hold").catch(() => ({ status: 0 }));
    await expect.poll(() => a.held.length).toBe(1);
    await s.rig.route("shop", routingOf([sideOf("r2", 10_000, b)], { drain: { requestsMs: 100, connectionsMs: 600_000 } }));
    expect([(await held).status === 200, await echoOf(socket), b.held.length]).toEqual([false, "a:hi", 0]);
    const closed = once(socket, "close");
    await s.rig.route("shop", routingOf([sideOf("r2", 10_000, b)], { drain: { requestsMs: 100, connectionsMs: 100 } }));
    await closed;
    await expect.poll(() => s.rig.reportOf("shop")?.draining).toEqual([]);
  });

  it.each([10, 3_600, 12_000])("sends a dropped GET with a cookie of %i bytes again, whole", async (bytes) => {
    const a = await s.start("a");
    const b = await s.start("b");
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, a, b)]));
    const headers = { cookie: "c".repeat(bytes) };
    for (let turn = 0; turn < 2; turn++)
      expect(JSON.parse((await s.get("/echo/drop/a", { headers })).body)).toMatchObject({ headers });
    expect(a.seen).toContain("GET /echo/drop/a");
  });

  it("goes round a dead instance, and never sends a POST twice", async () => {
    const a = await s.start("a");
    const b = await s.start("b");
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, a, b)]));
    expect(await s.get("/drop", { method: "POST" }, "x").catch(() => ({ status: 502 }))).toMatchObject({ status: 502 });
    expect([...a.seen, ...b.seen]).toEqual(["POST /drop"]);
    a.kill();
    for (let at = 0; at < 6; at++) expect((await s.get("/", { method: "POST" }, "x")).body).toBe("b");
  });
}

function counters(s: Stage): void {
  it("does not count against a release what a visitor aims at it by the header", async () => {
    const stable = await s.start("stable");
    const candidate = await s.start("candidate");
    const rules = [{ by: "header", name: "x-aether-side", value: "candidate", side: "r2" } as const];
    await s.rig.route("aimed", routingOf([sideOf("r1", 9_500, stable), sideOf("r2", 500, candidate)], { rules }));
    const answers = await times(30, () => s.who("/fail", { "x-aether-side": "candidate" }));
    expect(new Set(answers)).toEqual(new Set(["candidate"]));
    const counted = await s.rig.entrance.traffic(["aimed"]);
    expect(Object.fromEntries(counted.map(({ side, errors }) => [side, errors]))).toEqual({
      r1: 0,
      r2: 0,
      "header.candidate": 30,
    });
  });

  it("counts requests, errors, latency, what is in flight and what waits, for each side", async () => {
    const a = await s.start("a");
    const b = await s.start("b");
    const meter = new TrafficMeter("counted");
    const rules = [{ by: "header", name: "side", value: "b", side: "b" } as const];
    await s.rig.route("counted", routingOf([sideOf("a", 10_000, a), sideOf("b", 0, b)], { rules, concurrency: 2 }));
    const read = async () => [{ entrance: "edge", sides: await s.rig.entrance.traffic(["counted"]) }];
    expect((await read())[0]?.sides).toMatchObject([noTraffic, noTraffic]);
    meter.advance(await read());
    await Promise.all([
      times(7, () => s.who("/")),
      times(3, () => s.who("/fail")),
      times(2, () => s.who("/slow", { side: "b" })),
    ]);
    // If the connection to the instance was used before, HAProxy 3.0 does not answer 502, but closes the client's too.
    const refused = await s.get("/drop", { method: "POST" }, "x").then(
      () => 1,
      () => 0,
    );
    const held = times(5, () => s.who("/hold", { side: "b" }));
    await expect
      .poll(async () => (await read())[0]?.sides.find(({ side }) => side === "b"))
      .toMatchObject({ inFlight: 2, queued: 3 });
    const { a: ofA = noTraffic, b: ofB = noTraffic } = Object.fromEntries(meter.advance(await read()));
    expect([ofA, ofB]).toMatchObject([
      { requests: 10 + refused, errors: 3 + refused, unanswered: 1, inFlight: 0 },
      { requests: 2, errors: 0 },
    ]);
    expect(ofA.latency.reduce((sum, count) => sum + count)).toBe(10);
    expect(latencyQuantileMs(ofB, 0.01)).toBeGreaterThanOrEqual(150);
    expect(latencyQuantileMs(ofB, 1)).toBeLessThan(Infinity);
    // What waits is still served when its side is gone.
    await s.rig.route("counted", routingOf([sideOf("a", 10_000, a)], { concurrency: 2 }));
    for (let at = 0; at < 5; at++) {
      await expect.poll(() => b.held.length, { interval: 5 }).toBeGreaterThan(at);
      expect(s.rig.reportOf("counted")?.draining).toEqual(["b"]);
      b.held[at]?.end("b");
    }
    expect((await held).join("")).toBe("bbbbb");
  });
}

function connections(s: Stage): void {
  it("carries TCP by port, and drains what was open before a port was added", async () => {
    const a = await s.start("a", "tcp");
    const b = await s.start("b", "tcp");
    const web = await s.start("web");
    const port = await freePort();
    await s.rig.route("web", routingOf([sideOf("r1", 10_000, web)]));
    const socket = await s.socket();
    const said = async (client = connect(port, "127.0.0.1")) => String((await once(client.end("hi"), "data"))[0]);
    await s.rig.route("db", routingOf([sideOf("r1", 10_000, a)], { routes: [{ port }] }));
    const open = connect(port, "127.0.0.1");
    open.write("hi");
    await once(open, "data");
    await s.rig.route(
      "db",
      routingOf([sideOf("r0", 1, { ...b, id: "b0" }), sideOf("r2", 9_999, b)], { routes: [{ port }], sticky: "x" }),
    );
    expect([await said(), s.rig.reportOf("db")?.draining, await said(open), await echoOf(socket)]).toEqual([
      "b:hi",
      ["a"],
      "a:hi",
      "web:hi",
    ]);
    await s.rig.route("web", routingOf([]));
    expect(s.rig.reportOf("web")?.draining).toEqual(["web"]);
    const closed = once(socket, "close");
    await s.rig.route("web", routingOf([], { drain: { requestsMs: 0, connectionsMs: 0 } }));
    await closed;
    await expect.poll(() => [s.rig.reportOf("web")?.draining, s.rig.reportOf("db")?.draining]).toEqual([[], []]);
  });

  it("names a TCP port that another program has, and serves the rest", async () => {
    const a = await s.start("a");
    const port = await freePort();
    const other = createServer().listen(port, "127.0.0.1");
    await once(other, "listening");
    await s.rig.route("db", routingOf([sideOf("r1", 10_000, a)], { routes: [{ port }, { host: "*", path: "/" }] }));
    other.close();
    expect([s.rig.report?.message, await s.who("/")]).toEqual([
      `cannot listen on 127.0.0.1:${port}: another program has that port`,
      "a",
    ]);
  });
}

function tls(s: Stage): void {
  it("renews a certificate without dropping a connection, and keeps it when the next is unusable", async () => {
    const ca = await deriveCa("s".repeat(32), "test");
    const a = await s.start("a");
    const port = s.rig.settings.httpsPort;
    const shown = (servername = "shop.test") =>
      new Promise<string>((resolve) => {
        const socket = connectTls({ host: "127.0.0.1", port, servername, ca: ca.certificate }).on("error", () => resolve("none"));
        socket.on("secureConnect", () => resolve(socket.end().getPeerX509Certificate()?.toString().trim() ?? ""));
      });
    const give = (revision: number, pem: string): void => {
      s.rig.secrets.set("shop", pem);
      s.rig.put("certificate/shop.test", {
        secret: { path: "shop", revision },
        challenge: { token: "t0-_", answer: "t0-_.print" },
      });
    };
    const first = await ca.issueEdge(["shop.test", "other.test"], 9);
    const second = await ca.issueEdge(["shop.test"], 9);
    give(1, `${first.certificate}\n${first.key}`);
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, a)]));
    await expect.poll(() => shown()).toBe(first.certificate.trim());
    expect([await shown("other.test"), await s.who("/.well-known/acme-challenge/t0-_")]).toEqual(["none", "t0-_.print"]);
    expect(await s.who("/.well-known/acme-challenge/other")).toBe("a");
    const agent = new SecureAgent({ keepAlive: true, ca: ca.certificate, servername: "shop.test" });
    const held = get({ port, path: "/hold", agent }, undefined, secureRequest);
    await expect.poll(() => a.held.length).toBe(1);
    give(2, `Bag Attributes\n\nquit\n${second.key}\n\n${second.certificate}`.replaceAll("\n", "\r\n"));
    await expect.poll(() => shown()).toBe(second.certificate.trim());
    a.held[0]?.end("late");
    expect((await held).body).toBe("late");
    expect((await get({ port, path: "/echo", agent }, undefined, secureRequest)).body).toContain('"x-forwarded-proto":"https"');
    agent.destroy();
    give(3, `${first.certificate}\n${second.key}`);
    await expect
      .poll(() => s.rig.report?.message)
      .toBe("the certificate of shop.test: it holds no certificate for its private key");
    s.rig.secrets.clear();
    await s.rig.restartAgent();
    await s.rig.route("db", routingOf([], { routes: [{ port: await freePort() }] }));
    expect(await shown()).toBe(second.certificate.trim());
    s.rig.put("certificate/shop.test", undefined);
    await expect.poll(() => shown()).toBe("none");
  });
}

function failures(s: Stage): void {
  it("drops no connection when the agent restarts, and goes on draining", async () => {
    const a = await s.start("a");
    const b = await s.start("b");
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, a)]));
    const socket = await s.socket();
    await s.rig.route("shop", routingOf([sideOf("r2", 10_000, b)]));
    const lost = await s.underLoad(async () => {
      await s.rig.restartAgent();
      await expect.poll(() => s.rig.reportOf("shop")?.draining).toEqual(["a"]);
    });
    expect([lost, await echoOf(socket), s.rig.warnings]).toEqual([[], "a:hi", []]);
  });

  it("brings back a proxy that was killed", async () => {
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, await s.start("a"))]));
    const guard = s.rig.folder.leaderOf("proxy")?.pid;
    const inSession = readdirSync("/proc")
      .map(Number)
      .filter((pid) => pid > 0 && processOf(pid)?.session === guard);
    const victim = inSession.findLast(
      (pid) => /haproxy|builtin-main/.test(commandOf(pid)) && !commandOf(pid).startsWith("/bin/sh"),
    );
    expect(victim).toBeDefined();
    process.kill(victim ?? NaN, "SIGKILL");
    await expect.poll(() => s.rig.folder.leaderOf("proxy")?.pid ?? guard).not.toBe(guard);
    await expect.poll(() => s.who("/").catch(() => "")).toBe("a");
  });

  it("stops serving when the lease ends, without an agent", async () => {
    const { rig } = s;
    await rig.route("shop", routingOf([sideOf("r1", 10_000, await s.start("a"))]));
    const closed = once(await s.socket(), "close");
    await rig.entrance.close();
    expect(10 * Number(rig.folder.read("lease")) - rig.clock.now()).toBeLessThanOrEqual(rig.leaseMs + killAfterMs);
    rig.folder.write("lease", `${Math.floor(rig.clock.now() / 10) + 20}\n`);
    await closed;
    await expect.poll(() => obstacleAt("127.0.0.1", rig.settings.httpPort)).toBe(null);
    await rig.restartAgent();
    await expect.poll(() => rig.report).toMatchObject({ phase: "waiting", message: "it has no lease" });
    rig.obey();
    await expect.poll(() => s.who("/").catch(() => "")).toBe("a");
  });

  it("outlives its lease where ports are held, and then takes out the instances that fail their check", async () => {
    const { rig } = s;
    const a = await s.start("a");
    const b = await s.start("b");
    const own = { ...rig.settings, closing: false, opened: 1 };
    const check = (path: string) => ({
      ...routingOf([sideOf("r1", 10_000, a, b)]),
      checks: [
        { ports: { a: a.port }, timeoutMs: 10_000, path: "/up" },
        { ports: { b: b.port }, timeoutMs: 10_000, path },
      ],
    });
    const answers = async () => [...new Set([await s.who("/"), await s.who("/"), await s.who("/")])].toSorted();
    rig.put("entrance/edge", { ...own, lasting: true });
    await rig.route("shop", check("/fail"));
    expect([await answers(), b.seen.includes("GET /fail")]).toEqual([["a", "b"], false]);
    await rig.entrance.close();
    await rig.folder.clear();
    await rig.restartAgent();
    await expect.poll(() => rig.warnings.join()).toContain("instance-fails");
    await expect.poll(answers).toEqual(["a"]);
    rig.obey();
    await expect.poll(answers).toEqual(["a", "b"]);
    rig.put("entrance/edge", own);
    await expect
      .poll(() => 10 * Number(rig.folder.read("lease")) - rig.clock.now())
      .toBeLessThanOrEqual(rig.leaseMs + killAfterMs);
  });

  it("ends when its agent's data folder is deleted", async () => {
    const { rig } = s;
    await rig.route("shop", routingOf([sideOf("r1", 10_000, await s.start("a"))]));
    await rig.entrance.close();
    rmdirSync(rig.folder.dataDir);
    await expect.poll(() => rig.folder.runs("proxy")).toBe(false);
    mkdirSync(rig.folder.dataDir);
    await rig.restartAgent();
    rig.obey();
  });

  it("finishes its requests when it is closed", async () => {
    const a = await s.start("a");
    await s.rig.route("shop", routingOf([sideOf("r1", 10_000, a)]));
    const held = s.who("/hold");
    await expect.poll(() => a.held.length).toBe(1);
    s.rig.put("entrance/edge", { ...s.rig.settings, closing: true, opened: 1 });
    await expect.poll(() => s.who("/").catch(() => "refused")).toBe("refused");
    expect(s.rig.report).toBeUndefined();
    a.held[0]?.end("late");
    expect(await held).toBe("late");
    await expect.poll(() => s.rig.report?.phase).toBe("closed");
  });
}

function commandOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8");
  } catch {
    return "";
  }
}
