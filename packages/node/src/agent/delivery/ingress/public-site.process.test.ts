/** What a public site needs of an entrance, as curl and grpcurl meet it in both proxies. */
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { connect, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { evaluateCandidate } from "@aether/core/internal/delivery/deployment/canary-analysis";
import { proxyKinds, type EntranceSettings, type ProxyKind } from "@aether/core/internal/delivery/ingress/settings";
import type { Route } from "@aether/core/internal/delivery/routing/spec";
import { noTraffic } from "@aether/core/internal/delivery/routing/traffic";
import { deriveCa } from "../../../base/pki/cluster-ca.ts";
import { haproxyObstacle } from "./haproxy/haproxy.ts";
import { curl, isInstalled, runClient } from "./testing/curl.ts";
import { callGrpc, shopProto, startGrpcInstance } from "./testing/grpc-instance.ts";
import { freePort, routingOf, sideOf } from "./testing/instance.ts";
import { Rig } from "./testing/rig.ts";
import { Stage } from "./testing/stage.ts";

const noHaproxy = await haproxyObstacle();
const ca = await deriveCa("s".repeat(32), "test");
const folder = mkdtempSync(join(tmpdir(), "public-site-"));
const caFile = join(folder, "ca.pem");
const upload = join(folder, "upload");
writeFileSync(caFile, ca.certificate);
writeFileSync(upload, Buffer.alloc(30_000_000));
writeFileSync(join(folder, "shop.proto"), shopProto);
afterAll(() => rmSync(folder, { recursive: true }));

const withHeaders = (headers: readonly string[]): readonly string[] => headers.flatMap((header) => ["-H", header]);

class Site extends Stage {
  plain = (...args: readonly string[]) => curl(this.rig.settings.httpPort, ...args);
  secure = (...args: readonly string[]) => curl(this.rig.settings.httpsPort, "--cacert", caFile, ...args);
  /** "STATUS BODY". */
  statusAndBody = async (...args: readonly string[]) =>
    (await this.plain("-w", "%{http_code}", ...args)).replace(/^(.*?)\n?(\d{3})$/s, "$2 $1");
  traffic = async (routing: string, side: string) =>
    (await this.rig.entrance.traffic([routing])).find((one) => one.side === side) ?? noTraffic;

  /** They count from the next routing on. */
  set(more: Partial<EntranceSettings>): void {
    this.rig.put("entrance/edge", { ...this.rig.settings, ...more, closing: false, opened: 1 });
  }

  async serve(listener: RequestListener, routes: readonly Route[] = [{ host: "*", path: "/" }]) {
    const server = createServer({ maxHeaderSize: 200_000 }, listener);
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => server.close().closeAllConnections());
    const instance = { id: "a", host: "127.0.0.1", port: (server.address() as AddressInfo).port };
    await this.rig.route("site", routingOf([sideOf("r1", 10_000, instance)], { routes }));
    return server;
  }

  async certify(host: string, name: string): Promise<void> {
    const { certificate, key } = await ca.issueEdge([host], 9);
    this.rig.secrets.set(host, `${certificate}\n${key}`);
    this.rig.put(`certificate/${host}`, { secret: { path: host, revision: 1 }, challenge: { token: "t0", answer: "proof" } });
    await expect.poll(() => this.secure(`https://${name}/.well-known/aether/entrance`)).toBe("serving\n");
  }
}

/** Answers with the target, and each line of a forwarding header. */
const echo: RequestListener = ({ url, headersDistinct }, response) => {
  const lines = Object.entries(headersDistinct).filter(([name]) => /forwarded|real-ip/.test(name));
  response.end(JSON.stringify({ url, ...Object.fromEntries(lines.map(([name, values]) => [name, values?.join("\n")])) }));
};

for (const proxy of proxyKinds)
  describe.skipIf(!isInstalled("curl") || (proxy === "haproxy" && noHaproxy !== null))(proxy, () => {
    const site = new Site();
    beforeAll(async () => {
      site.rig = new Rig({ address: "127.0.0.1", httpPort: await freePort(), httpsPort: await freePort(), proxy });
    });
    afterEach(() => {
      const warnings = [...site.rig.warnings];
      site.clear();
      site.set({});
      expect(warnings).toEqual([]);
    });
    afterAll(() => site.rig.end());
    for (const tell of [
      routeOptions,
      answers,
      forwarding,
      limits,
      ...(proxy === "haproxy" ? [haproxyAlone, busyGrpc] : [builtinAlone]),
    ])
      tell(site, proxy);
  });

function routeOptions(s: Site, proxy: ProxyKind): void {
  it("redirects to https and to one host, but not a challenge or the health path", async () => {
    const path = "/";
    const { httpsPort } = s.rig.settings;
    await s.serve(echo, [
      { host: "shop.test", path, redirectHttps: true, redirectHost: "shop.test" },
      { host: "www.shop.test", path, redirectHttps: true, redirectHost: "shop.test" },
      { host: "old.test", path, redirectHost: "new.test" },
      { host: "*", path, redirectHttps: true },
    ]);
    await s.certify("shop.test", "shop.test");
    await s.certify("www.shop.test", "www.shop.test");
    const where = ["-w", "%{http_code} %{redirect_url}"];
    const moves = {
      "http://shop.test/a%20b?c=%25[d]": "https://shop.test/a%20b?c=%25[d]",
      "http://shop.test:8080/": `https://shop.test:${httpsPort}/`,
      "http://www.shop.test//x": "https://shop.test//x",
      "http://old.test:8080/x": "http://new.test:8080/x",
      "http://[::1]:8080/": `https://[::1]:${httpsPort}/`,
    };
    for (const [from, to] of Object.entries(moves)) expect(await s.plain("-g", "-d", "x", ...where, from)).toBe(`308 ${to}`);
    expect(await s.secure(...where, "https://www.shop.test:8443/x?y")).toBe("308 https://shop.test:8443/x?y");
    expect(await s.secure("https://shop.test/x")).toContain('"url":"/x"');
    expect(await s.statusAndBody("-H", "X-Forwarded-Proto: https", "http://shop.test/")).toBe("308 ");
    expect(await s.statusAndBody("-H", "Host: a.test/b", "http://shop.test/")).toMatch(/^400 /);
    expect(await s.statusAndBody("http://www.shop.test/.well-known/acme-challenge/t0")).toBe("200 proof");
    expect(await s.statusAndBody("http://shop.test/.well-known/aether/entrance")).toBe("200 serving");
  });

  it("takes a name's own routes, then a wildcard's of one label, then those of any host", async () => {
    for (const [id, host, path] of [
      ["own", "a.shop.test", "/own"],
      ["wild", "*.shop.test", "/"],
      ["any", "*", "/"],
    ] as const)
      await s.rig.route(id, routingOf([sideOf("r1", 10_000, await s.start(id))], { routes: [{ host, path }] }));
    const urls = ["a.shop.test/own", "a.shop.test/", "B.Shop.test.:81/own", "shop.test/", "x.a.shop.test/", "ashop.test/"];
    expect(await s.plain("-w", " ", ...urls.map((url) => `http://${url}`))).toBe("own wild wild any any any ");
    await s.certify("*.shop.test", "b.shop.test");
    const version = proxy === "haproxy" ? "2" : "1.1";
    expect(await s.secure("-w", " %{http_version}", "https://c.shop.test/")).toBe(`wild ${version}`);
    expect(await s.secure("--insecure", "-w", "%{http_code}", "https://x.c.shop.test/")).toBe("000");
  });

  it("strips a prefix, and tells the instance of it", async () => {
    const odd = "/a.b/(c)*$1%5C";
    await s.serve(echo, [
      { host: "*", path: "/", stripPrefix: true },
      ...["/api", odd].map((path) => ({ host: "*", path, stripPrefix: true as const })),
    ]);
    await s.certify("shop.test", "shop.test");
    const seen = [
      ["/api", "/", "/api"],
      ["/api?/api", "/?/api", "/api"],
      ["/api/api/%2F?x=1", "/api/%2F?x=1", "/api"],
      ["/api/.well-known/aether/entrance", "/.well-known/aether/entrance", "/api"],
      [`${odd}/x`, "/x", odd],
      ["/apis", "/apis", undefined],
    ];
    for (const [path, ...wanted] of seen)
      for (const got of [await s.plain(`http://shop.test${path}`), await s.secure(`https://shop.test${path}`)]) {
        const { url, "x-forwarded-prefix": prefix } = JSON.parse(got) as Record<string, string>;
        expect([url, prefix]).toEqual(wanted);
      }
  });
}

function answers(s: Site, proxy: ProxyKind): void {
  it("lets an instance refuse an upload before it is sent, or ask for it", async () => {
    const server = await s.serve(() => undefined);
    server.on("checkContinue", (request, response) => {
      if (request.url === "/full") return void response.writeHead(413).end("too large");
      response.writeContinue();
      void text(request).then((body) => response.end(String(body.length)));
    });
    const put = (path: string) =>
      s.plain("-T", upload, "--expect100-timeout", "60", "-w", " %{http_code} %{size_upload}", `http://shop.test${path}`);
    expect([await put("/full"), await put("/room")]).toEqual(["too large 413 0", "30000000 200 30000000"]);
  });

  it("passes on an answer that comes while the body is being sent", async () => {
    await s.serve(({ socket }, response) => response.writeHead(413, { connection: "close" }).end("no", () => socket.destroy()));
    const got = [];
    for (let at = 0; at < 10; at++) got.push(await s.statusAndBody("-T", upload, "-H", "Expect:", "http://shop.test/"));
    // HAProxy closes at once, and curl may meet the reset before the answer.
    const other = got.filter((one) => one !== "413 no" && (proxy === "builtin" || !/^(?:000|413) /.test(one)));
    expect([other, got.includes("413 no")]).toEqual([[], true]);
  });

  it("has a candidate judged worse that hangs on some requests, whether its clients wait or give up", async () => {
    const a = await s.start("a");
    const b = await s.start("b");
    const rules = [{ by: "header", name: "side", value: "b", side: "b" } as const];
    await s.rig.route("hangs", routingOf([sideOf("a", 10_000, a), sideOf("b", 0, b)], { rules }));
    const socket = await s.socket();
    await s.plain("http://shop.test/?[1-400]");
    await s.plain("-H", "side: b", "http://shop.test/?[1-100]");
    const clients = Array.from({ length: 12 }, () => connect(s.rig.settings.httpPort, "127.0.0.1").on("error", () => undefined));
    for (const client of clients) client.write("GET /hold HTTP/1.1\r\nHost: x\r\nside: b\r\n\r\n");
    await expect.poll(() => b.held.length).toBe(12);
    const verdict = async () => {
      const stable = await s.traffic("hangs", "a");
      const candidate = await s.traffic("hangs", "b");
      // How fast a loaded machine answers is not in question.
      const even = ({ latency }: typeof stable) =>
        noTraffic.latency.with(
          0,
          latency.reduce((sum, count) => sum + count),
        );
      const settings = { minRequests: 50, maxErrorRate: 100, maxLatencyMs: null };
      return evaluateCandidate({ ...stable, latency: even(stable) }, { ...candidate, latency: even(candidate) }, settings);
    };
    const worse = { verdict: "worse", why: "12 of 112 requests have got no answer" };
    await expect.poll(() => s.traffic("hangs", "a")).toMatchObject({ unanswered: 0, waiting: 0, inFlight: 1 });
    await expect.poll(verdict).toMatchObject(worse);
    for (const [at, client] of clients.entries()) client[at % 2 === 0 ? "destroy" : "resetAndDestroy"]();
    if (proxy === "builtin") await expect.poll(() => s.traffic("hangs", "b")).toMatchObject({ unanswered: 12, waiting: 0 });
    await expect.poll(verdict).toMatchObject(worse);
    socket.close();
  });
}

function forwarding(s: Site): void {
  const claims = withHeaders([
    "X-Forwarded-For: 203.0.113.9,  198.51.100.7:4711",
    "X-Forwarded-For: 10.1.2.3",
    "X-Forwarded-Proto: HTTPS",
    "X-Forwarded-Host: front.test",
    "X-Forwarded-Prefix: /front",
    "X-Forwarded-Ssl: on",
    "X-Real-IP: 203.0.113.9",
    "Forwarded: for=203.0.113.9",
  ]);
  const seen = async (...args: readonly string[]): Promise<unknown> => JSON.parse(await s.plain(...args));
  const own = {
    url: "/",
    "x-forwarded-for": "127.0.0.1",
    "x-forwarded-proto": "http",
    "x-forwarded-host": "shop.test:8080",
    "x-forwarded-port": "8080",
    "x-real-ip": "127.0.0.1",
    forwarded: 'for=127.0.0.1;host="shop.test:8080";proto=http',
  };

  it("replaces all that a visitor claims while no proxy is named", async () => {
    await s.serve(echo);
    expect(await seen("http://shop.test:8080/")).toEqual(own);
    expect(await seen(...claims, "http://shop.test:8080/")).toEqual(own);
    expect(await seen("-H", 'Host: x";for=203.0.113.9', "http://x/")).toMatchObject({ forwarded: "for=127.0.0.1;proto=http" });
  });

  it("writes the same for a request to a route's own host, and replaces each claim that comes alone", async () => {
    await s.serve(echo, [
      { host: "shop.test", path: "/" },
      { host: "shop.test", path: "/safe", redirectHttps: true },
      { host: "*.shop.test", path: "/" },
    ]);
    await s.certify("shop.test", "shop.test");
    const ownBy = (proto: string, port: string) => ({
      ...own,
      "x-forwarded-proto": proto,
      "x-forwarded-host": "shop.test",
      "x-forwarded-port": port,
      forwarded: `for=127.0.0.1;host="shop.test";proto=${proto}`,
    });
    const names = ["for", "proto", "host", "port", "prefix", "ssl", "scheme", "protocol"].map((name) => `X-Forwarded-${name}`);
    for (const name of ["Accept", "Forwarded", "X-Real-IP", ...names])
      expect(await seen("-H", `${name}: 1`, "http://shop.test/"), name).toEqual(ownBy("http", "80"));
    expect(await seen("-H", "Host: *.shop.test", "http://x/")).not.toHaveProperty("x-forwarded-host");
    expect(await s.statusAndBody("http://shop.test/safe")).toBe("308 ");
    const answered = async () => (await s.traffic("site", "r1")).latency.reduce((sum, count) => sum + count);
    const before = await answered();
    expect(JSON.parse(await s.secure("https://shop.test/safe"))).toEqual({ ...ownBy("https", "443"), url: "/safe" });
    await expect.poll(answered).toBe(before + 1);
  });

  it("keeps the gate of a route that also redirects", async () => {
    const allow = ["192.0.2.0/24"];
    await s.serve(echo, [
      { host: "shop.test", path: "/a", redirectHttps: true, allow },
      { host: "shop.test", path: "/b", redirectHost: "shop.test", allow },
    ]);
    await s.certify("shop.test", "shop.test");
    for (const path of ["/a", "/b"])
      expect(await s.secure(`https://shop.test${path}`)).toBe("your address may not use this site\n");
  });

  it("believes trusted proxies and nobody else, without a restart", async () => {
    await s.serve(echo);
    const guard = s.rig.folder.leaderOf("proxy")?.pid;
    s.set({ trustedProxies: ["127.0.0.2", "10.0.0.0/8", "fd00::/8"] });
    await s.serve(echo, [
      { host: "*", path: "/" },
      { host: "*", path: "/api", stripPrefix: true, redirectHttps: true },
    ]);
    const balancer = ["--interface", "127.0.0.2"];
    expect(await seen(...claims, "http://shop.test:8080/")).toEqual(own);
    expect(await seen(...balancer, ...claims, "http://shop.test:8080/api/x")).toEqual({
      url: "/x",
      "x-forwarded-for": "203.0.113.9, 198.51.100.7:4711, 10.1.2.3, 127.0.0.2",
      "x-forwarded-proto": "https",
      "x-forwarded-host": "front.test",
      "x-forwarded-port": "443",
      "x-forwarded-prefix": "/front/api",
      "x-forwarded-ssl": "on",
      "x-real-ip": "198.51.100.7",
      forwarded: 'for=198.51.100.7;host="front.test";proto=https',
    });
    const visitors = { "2001:db8::1, fd00::2": '"[2001:db8::1]"', "203.0.113.9, unknown": "127.0.0.2", "10.0.0.1": "10.0.0.1" };
    for (const [chain, visitor] of Object.entries(visitors))
      expect(
        await seen(...balancer, ...withHeaders([`X-Forwarded-For: ${chain}`, "X-Forwarded-Port: 81"]), "http://x/"),
      ).toMatchObject({
        forwarded: `for=${visitor};host="x";proto=http`,
        "x-forwarded-port": "81",
      });
    expect(s.rig.folder.leaderOf("proxy")?.pid).toBe(guard);
  });
}

function limits(s: Site, proxy: ProxyKind): void {
  const sized: RequestListener = ({ url = "" }, response) => {
    const [lines = 0, bytes = 0] = url.slice(1).split("x").map(Number);
    for (let at = 0; at < lines; at++) response.setHeader(`x-${at}`, "x".repeat(bytes));
    if (url !== "/silent") response.end("ok");
  };
  const sending = (lines: number, bytes: number) =>
    s.statusAndBody(
      ...withHeaders(Array.from({ length: lines }, (_, at) => `x-${at}: ${"x".repeat(bytes)}`)),
      "http://shop.test/",
    );

  it("passes headers of up to 32 KiB and 256 lines, and says what is wrong with larger ones", async () => {
    await s.serve(sized);
    const limit = "has more than 32768 bytes or 256 lines";
    for (const [lines, bytes] of [
      [1, 32_500],
      [245, 1],
    ] as const)
      expect([await sending(lines, bytes), await s.statusAndBody(`http://x/${lines}x${bytes}`)]).toEqual(["200 ok", "200 ok"]);
    for (const [lines, bytes] of [
      [1, 32_800],
      [260, 1],
    ] as const)
      expect([await sending(lines, bytes), await s.statusAndBody(`http://x/${lines}x${bytes}`)]).toEqual([
        `431 the header of the request ${limit}`,
        `502 the header of the instance's answer ${limit}`,
      ]);
    // HAProxy 2.6 has fixed words for what it cannot read to its end.
    expect(await sending(1, 50_000)).toMatch(proxy === "haproxy" ? /^(?:400|431) / : `431 the header of the request ${limit}`);
    expect(await s.statusAndBody("http://x/1x60000")).toMatch(new RegExp(`^502 .*${limit}$`));
  });

  it("keeps to the limits that it is given", async () => {
    s.set({ limits: { headerBytes: 65_536, silenceMs: 2_000, headerMs: 1_500, tunnelMs: 1_500 } });
    await s.serve(sized);
    await s.rig.route("ws", routingOf([sideOf("r1", 10_000, await s.start("b"))], { routes: [{ host: "*", path: "/socket" }] }));
    expect([await sending(1, 65_000), await s.statusAndBody("http://x/1x65000")]).toEqual(["200 ok", "200 ok"]);
    const slow = connect(s.rig.settings.httpPort, "127.0.0.1");
    slow.write("GET / HTTP/1.1\r\n");
    const closed = s.socket().then((socket) => once(socket, "close"));
    const [late, silent] = await Promise.all([text(slow), s.statusAndBody("http://x/silent"), closed]);
    expect(late).toMatch(/^HTTP\/1.1 408 .* in time/s);
    expect(silent).toBe("504 the instance did not answer in time");
  });

  it("gives up a request that waits in the queue, and closes an idle connection, each at its limit", async () => {
    s.set({ limits: { queueMs: 300, keepAliveMs: 300 } });
    const a = await s.start("a");
    await s.rig.route("one", routingOf([sideOf("r1", 10_000, a)], { concurrency: 1 }));
    const idle = connect(s.rig.settings.httpPort, "127.0.0.1");
    idle.write("GET /hold HTTP/1.1\r\nHost: x\r\n\r\n");
    await expect.poll(() => a.held.length).toBe(1);
    // The defaults are longer than curl is given.
    expect(await s.statusAndBody("http://x/")).toBe("503 no instance of this service took the request");
    a.held[0]?.end("late");
    expect(await Promise.race([text(idle), sleep(20_000, "still open", { ref: false })])).toMatch(/^HTTP\/1.1 200 .*late$/s);
  });
}

function haproxyAlone(s: Site): void {
  it("takes the PROXY protocol from trusted proxies only, also on a TCP port", async () => {
    s.set({ trustedProxies: ["127.0.0.2"], proxyProtocol: true });
    const port = await freePort();
    await s.serve(echo, [{ host: "*", path: "/" }, { port }]);
    const version1 = Buffer.from("PROXY TCP4 203.0.113.9 192.0.2.1 4711 80\r\n");
    // The same addresses, and a field PP2_TYPE_NOOP after them, since balancers add fields (proxy-protocol.txt, 2.2).
    const version2 = Buffer.from(
      "0d0a0d0a000d0a515549540a 21 11 0010 cb007109 c0000201 1267 0050 04000100".replaceAll(" ", ""),
      "hex",
    );
    const through = (to: number, localAddress: string, opening = version1) => {
      const client = connect({ port: to, host: "127.0.0.1", localAddress });
      client.write(Buffer.concat([opening, Buffer.from("GET / HTTP/1.0\r\nX-Forwarded-For: 10.0.0.1\r\n\r\n")]));
      return text(client);
    };
    for (const opening of [version1, version2]) {
      expect(await through(s.rig.settings.httpPort, "127.0.0.2", opening)).toContain('"x-forwarded-for":"203.0.113.9"');
      expect(await through(port, "127.0.0.2", opening)).toMatch(/^HTTP\/1.1 200 /);
    }
    expect(await through(s.rig.settings.httpPort, "127.0.0.1")).toMatch(/^HTTP\/1.1 400 /);
    expect(await s.plain("--interface", "127.0.0.2", "--haproxy-protocol", "http://x/")).toContain('"x-real-ip":"127.0.0.2"');
    expect(await s.plain("http://x/")).toContain('"x-real-ip":"127.0.0.1"');
  });

  it.skipIf(!isInstalled("grpcurl"))("carries gRPC, counts its failures wherever the status stands, and drains it", async () => {
    const a = await startGrpcInstance("a");
    const b = await startGrpcInstance("b");
    onTestFinished(() => [a, b].forEach((one) => one.kill()));
    const route = (instance: typeof a) =>
      s.rig.route(
        "rpc",
        routingOf([{ ...sideOf("r1", 10_000, instance), http2: true }], { routes: [{ host: "rpc.test", path: "/" }] }),
      );
    await route(a);
    await s.certify("rpc.test", "rpc.test");
    const { httpPort, httpsPort } = s.rig.settings;
    const call = (method: string, sent: string, how = ["-cacert", caFile], port = httpsPort) =>
      runClient("grpcurl", [
        ...how,
        "-authority",
        "rpc.test",
        "-import-path",
        folder,
        "-proto",
        "shop.proto",
        "-d",
        sent,
        `127.0.0.1:${port}`,
        `Shop/${method}`,
      ]);
    expect(await call("Who", "{}", ["-plaintext"], httpPort)).toContain('"text": "a"');
    expect(await call("Chat", '{"text":"1"}{"text":"2"}')).toMatch(/"1".*"2"\s*}\n$/s);
    for (const method of ["Refuse", "Break"]) {
      expect(await call(method, '{"text":"5"}')).toContain("Code: NotFound");
      expect(await call(method, '{"text":"13"}')).toContain("Code: Internal");
      await expect
        .poll(() => s.traffic("rpc", "r1"))
        .toMatchObject(method === "Break" ? { requests: 6, errors: 2 } : { errors: 1 });
    }
    const hanging = call("Hang", "{}");
    await expect.poll(() => s.traffic("rpc", "r1")).toMatchObject({ waiting: 1, unanswered: 0 });
    await route(b);
    expect([s.rig.reportOf("rpc")?.draining, await call("Who", "{}")]).toEqual([["a"], expect.stringContaining('"text": "b"')]);
    a.hung[0]?.respond({ ":status": 200, "content-type": "application/grpc", "grpc-status": "5" }, { endStream: true });
    expect(await hanging).toContain("Code: NotFound");
    await expect.poll(() => s.rig.reportOf("rpc")?.draining).toEqual([]);
    expect(await call("Hang", "{}", ["-cacert", caFile, "-max-time", "2"])).toContain("DeadlineExceeded");
    await expect.poll(() => s.traffic("rpc", "r1")).toMatchObject({ waiting: 0, unanswered: 1 });
    await expect.poll(() => b.hung[0]?.closed).toBe(true);
  });
}

function busyGrpc(s: Site): void {
  it("loses none of many gRPC calls with large answers at once, and counts each failure once", async () => {
    const a = await startGrpcInstance("a");
    const side = { ...sideOf("r1", 10_000, a), http2: true } as const;
    await s.rig.route("busy", routingOf([side], { routes: [{ host: "rpc.test", path: "/" }] }));
    const session = connectHttp2(`http://127.0.0.1:${s.rig.settings.httpPort}`).on("error", () => undefined);
    onTestFinished(() => a.kill());
    const asked = Array.from({ length: 40 }, (_, at) => (at % 2 === 0 ? "0" : "14"));
    for (let round = 0; round < 5; round++)
      expect(await Promise.all(asked.map((status) => callGrpc(session, "Break", status)))).toEqual(asked);
    session.close();
    await expect.poll(() => s.traffic("busy", "r1")).toMatchObject({ requests: 200, errors: 100, unanswered: 0 });
  });

  it("counts a gRPC stream that its instance cuts as an error, and none that its client leaves", async () => {
    const a = await startGrpcInstance("a");
    onTestFinished(() => a.kill());
    const side = { ...sideOf("r1", 10_000, a), http2: true } as const;
    await s.rig.route("cut", routingOf([side], { routes: [{ host: "rpc.test", path: "/" }] }));
    const open = () => connectHttp2(`http://127.0.0.1:${s.rig.settings.httpPort}`).on("error", () => undefined);
    const session = open();
    const dropped = open();
    const client = new AbortController();
    const ends = [
      [() => client.abort(), 0],
      [() => dropped.destroy(), 0],
      [() => a.hung.at(-1)?.end(), 0],
      [() => a.hung.at(-1)?.destroy(new Error("it has failed")), 1],
      [() => a.kill(), 2],
    ] as const;
    for (const [at, [end, errors]] of ends.entries()) {
      const call = callGrpc(at === 1 ? dropped : session, "Watch", "", at === 0 ? client.signal : undefined);
      await expect.poll(async () => [a.hung.length, await s.traffic("cut", "r1")]).toMatchObject([at + 1, { waiting: 0 }]);
      end();
      await call;
      await expect.poll(() => s.traffic("cut", "r1")).toMatchObject({ requests: at + 1, errors, inFlight: 0 });
    }
    session.close();
  });
}

function builtinAlone(s: Site): void {
  it("says that it cannot serve gRPC, and serves the rest", async () => {
    const a = await s.start("a");
    await s.rig.route("web", routingOf([sideOf("r1", 10_000, a)]));
    await s.rig.route(
      "rpc",
      routingOf([{ ...sideOf("r1", 10_000, a), http2: true }], { routes: [{ host: "rpc.test", path: "/" }] }),
    );
    const words = "the built-in proxy cannot serve gRPC or HTTP/2 to instances";
    expect([s.rig.report?.message, await s.statusAndBody("http://rpc.test/"), await s.statusAndBody("http://x/")]).toEqual([
      `rpc: ${words}; install HAProxy`,
      `502 ${words}`,
      "200 a",
    ]);
  });
}
