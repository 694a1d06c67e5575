/** Passwords, allowed addresses, pages, named ports, HTTPS to instances and IPv6, as a visitor meets them in both proxies. */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { createServer as createHttpsServer } from "node:https";
import { connect, createServer, type AddressInfo } from "node:net";
import type { TLSSocket } from "node:tls";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocketServer } from "ws";
import { proxyKinds, type EntranceView } from "@aether/core/internal/delivery/ingress/settings";
import { pageBytesMax, type Route, type RoutingView } from "@aether/core/internal/delivery/routing/spec";
import { deriveCa } from "../../../base/pki/cluster-ca.ts";
import { ipv6Socket, tryListening } from "../../helper-process/free-port.ts";
import { haproxyObstacle } from "./haproxy/haproxy.ts";
import { hashed } from "./testing/hashes.ts";
import { freePort, routingOf, sideOf, type TestInstance } from "./testing/instance.ts";
import { Rig } from "./testing/rig.ts";
import { Stage } from "./testing/stage.ts";

const noHaproxy = await haproxyObstacle();
const hasIpv6 = (await tryListening({ host: "::1", port: 0 })) === null;
const root = { host: "*", path: "/" };
const login = (pair: string) => ({ authorization: `Basic ${Buffer.from(pair).toString("base64")}` });
const largestPage = `<p>%[src] ü "\\n" \${HOME};</p>\n`.padEnd(pageBytesMax - 1, "x");
/** HAProxy sends a page as one line. */
const isThePage = (body: string): boolean => body.trim().replace("\n", " ") === largestPage.replace("\n", " ");

class Site extends Stage {
  app!: TestInstance;

  serve = (routes: readonly Route[], more: Partial<RoutingView> = {}) =>
    this.rig.route("site", { ...routingOf([sideOf("r1", 10_000, this.app)], { routes }), ...more });
  status = async (path: string, headers: Record<string, string> = {}, localAddress = "127.0.0.1") =>
    (await this.get(path, { headers, localAddress, ...(localAddress === "::1" && { host: "::1" }) })).status;
  set = (more: Partial<EntranceView>) =>
    this.rig.put("entrance/edge", { ...this.rig.settings, ...more, closing: false, opened: 1 });
  counted = async () => (await this.rig.entrance.traffic(["site"])).map(({ side, requests, errors }) => [side, requests, errors]);
}

/** The first answer on a TCP route, or "closed". */
function greet(port: number, localAddress = "127.0.0.1"): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect({ host: localAddress === "::1" ? "::1" : "127.0.0.1", port, localAddress });
    socket.on("error", () => undefined).on("close", () => resolve("closed"));
    socket.once("data", (data) => resolve(String(data))).once("data", () => socket.destroy());
    socket.write("hi");
  });
}

for (const proxy of proxyKinds)
  describe.skipIf(proxy === "haproxy" && noHaproxy !== null)(proxy, () => {
    const site = new Site();
    beforeAll(async () => {
      // The smallest header limit gives HAProxy its smallest buffers.
      const limits = { headerBytes: 4_096 };
      site.rig = new Rig({ address: "0.0.0.0", httpPort: await freePort(), httpsPort: await freePort(), proxy, limits });
      site.app = await site.start("a");
    });
    afterEach(async () => {
      const warnings = [...site.rig.warnings];
      site.clear();
      site.rig.isCutOff = false;
      site.app = await site.start("a");
      expect(warnings).toEqual([]);
    });
    afterAll(async () => {
      site.clear();
      await site.rig.end();
    });

    it("asks for a password, keeps it from the instance, the files and the counters, and leaves ACME's path open", async () => {
      site.rig.secrets.set("tenants/shop/visitors", "# staff\nann:open:sesame\r\nbjörn:pässword\n");
      site.rig.put("certificate/shop.test", { secret: null, challenge: { token: "t0", answer: "proof" } });
      await site.serve([{ ...root, passwordSecret: "visitors" }], { tenant: "shop" });
      await expect.poll(() => site.status("/")).toBe(401);
      expect((await site.get("/")).headers["www-authenticate"]).toMatch(/^Basic realm=/);
      for (const wrong of ["ann:open", "ann:", "björn:open:sesame", "# staff"])
        expect(await site.status("/", login(wrong))).toBe(401);
      await expect(site.socket()).rejects.toThrow("401");
      expect(await site.who("/.well-known/acme-challenge/t0")).toBe("proof");
      expect(await site.status("/.well-known/acme-challenge/../../x")).toBe(401);
      expect(await site.counted()).toEqual([["r1", 0, 0]]);

      expect(await site.who("/", login("björn:pässword"))).toBe("a");
      expect(await site.who("/echo", login("ann:open:sesame"))).toMatch(/^\{(?!.*authorization)/);
      const files = readdirSync(site.rig.folder.path).map(site.rig.folder.pathOf);
      const written = files.flatMap((file) => (statSync(file).isFile() ? readFileSync(file, "utf8") : [])).join();
      expect(written).not.toMatch(/sesame|YW5uOm9wZW4/);
    });

    it("takes the hashes of htpasswd beside plain passwords, and forgets a password whose hash has changed", async () => {
      const { bcrypt, apache } = hashed;
      const ann = login(`ann:${bcrypt.password}`);
      const routes = [{ ...root, passwordSecret: "htpasswd" }];
      const patience = { timeout: 30_000 };
      site.rig.secrets.set("htpasswd", `ann:${bcrypt.hash}\nbob:${apache.hash}\ncy:plain\n`);
      await site.serve(routes, { passwordRevisions: { htpasswd: 1 } });
      await expect.poll(() => site.status("/").catch(String), patience).toBe(401);
      expect(new Set(await Promise.all(Array.from({ length: 30 }, () => site.status("/", ann))))).toEqual(new Set([200]));
      expect(await site.who("/echo", login(`bob:${apache.password}`))).toMatch(/^\{(?!.*authorization)/);
      expect(await site.status("/", login("cy:plain"))).toBe(200);
      for (const wrong of ["ann:", `ann:${bcrypt.hash}`, `eve:${bcrypt.password}`])
        expect(await site.status("/", login(wrong))).toBe(401);
      const guesses = await Promise.all(Array.from({ length: 200 }, (_, guess) => site.status("/", login(`ann:${guess}`))));
      expect(guesses.filter((status) => status !== 401 && status !== 503)).toEqual([]);

      site.rig.secrets.set("htpasswd", `ann:${apache.hash}`);
      await site.serve(routes, { passwordRevisions: { htpasswd: 2 } });
      await expect.poll(() => site.status("/", ann), patience).toBe(401);
      expect(await site.status("/", login(`ann:${apache.password}`))).toBe(200);
    });

    it("checks a password for the first time while the agent does nothing", async () => {
      const { hash, password } = hashed.saltedSha1;
      site.rig.secrets.set("directory", `ann:${hash}\nbob:${hash}`);
      await site.serve([{ ...root, passwordSecret: "directory" }]);
      await expect.poll(() => site.status("/", login("ann:typo")).catch(String), { timeout: 30_000 }).toBe(401);
      // The agent and the instance are in this process, which stands still during the visit. The page of the maintenance needs neither.
      const routes = [{ ...root, passwordSecret: "directory", maintenancePage: "behind the password" }];
      await site.serve(routes, { maintenance: { retryAfterMs: 60_000 } });
      const visit = [
        "--silent",
        "--noproxy",
        "*",
        "--max-time",
        "30",
        "--user",
        `ann:${password}`,
        `127.0.0.1:${site.rig.settings.httpPort}`,
      ];
      expect(spawnSync("curl", visit, { encoding: "utf8" }).stdout).toContain("behind the password");

      await site.serve(routes);
      await site.rig.folder.end("hashes", 0);
      await expect.poll(() => site.status("/", login(`bob:${password}`)), { timeout: 30_000 }).toBe(200);
    });

    it("answers the preflight of a listed origin itself, and lets nothing else pass the password", async () => {
      const origin = "https://app.test";
      site.rig.secrets.set("callers", "ann:one");
      await site.serve([{ ...root, passwordSecret: "callers", preflightOrigins: [origin], allow: ["127.0.0.1"] }]);
      await expect.poll(() => site.status("/")).toBe(401);
      const preflight = { origin, "access-control-request-method": "PUT" };
      const ask = (headers: Record<string, string>, localAddress = "127.0.0.1") =>
        site.get("/", { method: "OPTIONS", headers, localAddress });
      expect(await ask({ ...preflight, "access-control-request-headers": "authorization,content-type" })).toMatchObject({
        status: 200,
        body: "",
        headers: {
          "access-control-allow-origin": origin,
          "access-control-allow-methods": "PUT",
          "access-control-allow-headers": "authorization,content-type",
          "access-control-allow-credentials": "true",
        },
      });
      expect((await ask(preflight)).status).toBe(200);
      expect((await ask(preflight, "127.0.0.2")).status).toBe(403);
      for (const other of [`${origin}.example`, `${origin}:8443`, "http://app.test", ""])
        expect((await ask({ ...preflight, origin: other })).status).toBe(401);
      expect((await ask({ origin })).status).toBe(401);
      expect(await site.status("/", preflight)).toBe(401);
      expect(await site.who("/", { origin, ...login("ann:one") })).toBe("a");
    });

    it("follows a changed secret, also through a restart without members, and is closed without the secret", async () => {
      const { rig } = site;
      const serveRevision = (revision: number) =>
        site.serve([{ ...root, passwordSecret: "staff" }], { passwordRevisions: { staff: revision } });
      const statuses = async () => [await site.status("/", login("ann:one")), await site.status("/", login("ann:two"))];
      await serveRevision(0);
      await expect.poll(() => rig.report?.message).toContain("there is no secret staff");
      expect(await statuses()).toEqual([503, 503]);
      rig.secrets.set("staff", "ann:one");
      await serveRevision(1);
      await expect.poll(statuses).toEqual([200, 401]);
      rig.secrets.set("staff", "ann:two");
      await serveRevision(2);
      await expect.poll(statuses).toEqual([401, 200]);

      rig.isCutOff = true;
      rig.put("entrance/edge", { ...rig.settings, closing: false, opened: 1, lasting: true });
      await rig.entrance.close();
      await rig.folder.clear();
      await rig.restartAgent();
      await expect.poll(statuses).toEqual([401, 200]);
      // The entrance knows that the password has changed, and cannot read the new one.
      await serveRevision(3);
      await expect.poll(statuses).toEqual([503, 503]);
      rig.isCutOff = false;
      rig.secrets.set("staff", "ann:$2y$05$hash");
      await serveRevision(4);
      await expect.poll(() => rig.report?.message).toContain("line 1 has what looks like a hash");
      expect(await site.status("/", login("ann:$2y$05$hash"))).toBe(503);
    });

    it("asks for the password of a route with TLS only after a redirect to HTTPS", async () => {
      await site.serve([{ host: "shop.test", path: "/", tls: "cluster", passwordSecret: "staff" }]);
      expect((await site.get("/a", { headers: { host: "shop.test" } })).headers.location).toBe("https://shop.test/a");
    });

    it("serves only the allowed addresses, and believes only a trusted balancer", async () => {
      const allow = ["127.0.0.4/30", "127.0.1.9", "2001:db8:8000::/33"];
      const port = await freePort();
      await site.rig.route("db", routingOf([sideOf("r1", 10_000, await site.start("d", "tcp"))], { routes: [{ port, allow }] }));
      await site.serve([{ ...root, allow }]);
      const addresses = ["127.0.0.3", "127.0.0.4", "127.0.0.7", "127.0.0.8", "127.0.1.9"];
      expect(await Promise.all(addresses.map((from) => site.status("/", {}, from)))).toEqual([403, 200, 200, 403, 200]);
      expect(await Promise.all(addresses.map((from) => greet(port, from)))).toEqual(["closed", "d:hi", "d:hi", "closed", "d:hi"]);
      expect(await site.status("/", { "x-forwarded-for": "127.0.0.4", "x-real-ip": "127.0.0.4" })).toBe(403);

      site.set({ trustedProxies: ["127.0.0.5"] });
      await site.serve([{ ...root, allow }]);
      const chains = ["127.0.1.9", "::ffff:127.0.1.9", "2001:db8:ffff::1", "2001:db8:7fff::1", "127.0.1.9, 192.0.2.1"];
      const forwarded = chains.map((chain) => site.status("/", { "x-forwarded-for": chain }, "127.0.0.5"));
      expect(await Promise.all(forwarded)).toEqual([200, 200, 200, 403, 403]);
      expect(await site.status("/", { "x-forwarded-for": "127.0.1.9" })).toBe(403);
      site.set({});
    });

    it("lets no other spelling of a guarded path in by an open route", async () => {
      const allow = ["192.0.2.1"];
      await site.serve([
        root,
        { host: "*", path: "/admin", allow },
        { host: "*", path: "/admin/open" },
        { host: "a.test", path: "/own", allow },
      ]);
      const disguised =
        "/%61dmin //admin /ADMIN/x /x/../admin /x/%2E%2e/admin /./admin /admin;x /;x/admin /;%2fadmin " +
        String.raw`/admin%2fx /\admin /x/..;/admin /admin%00 /admin%3f /admin/open/../x /%61dmin/OPEN`;
      for (const path of disguised.split(" ")) expect([path, await site.status(path)]).toEqual([path, 400]);
      for (const host of ["a.test", "A.test..:80"])
        expect([await site.status("/own", { host }), await site.status("/%6fwn", { host })]).toEqual([403, 400]);
      expect([await site.status("/admin/x"), site.app.seen]).toEqual([403, []]);
      for (const path of ["/", "/administrator", "/a%2Fb/c..d;v=1?x=/../", "/admin/open/x", "/%6fwn"])
        expect([path, await site.status(path)]).toEqual([path, 200]);
    });

    it("shows the error page when no instance answers, but passes an instance's own error on", async () => {
      const routes = [
        { ...root, errorPage: largestPage },
        { host: "*", path: "/plain" },
        { host: "*", path: "/other", errorPage: largestPage.toUpperCase() },
      ];
      const shown = async (path: string, method = "GET") => {
        const { status, body, headers } = await site.get(path, { method });
        return [status, headers["content-type"], isThePage(body) ? "the page" : body.slice(0, 100)];
      };
      await site.serve(routes);
      expect(await shown("/fail")).toEqual([500, undefined, "a"]);
      expect(await shown("/drop", "POST")).toEqual([502, "text/html; charset=utf-8", "the page"]);
      await site.rig.restartAgent();
      await site.serve(routes, { sides: [] });
      expect(await shown("/")).toEqual([503, "text/html; charset=utf-8", "the page"]);
      expect(await shown("/plain")).toEqual([503, "text/plain", "no instance of this service is running\n"]);
    });

    it("answers 503 during maintenance, except to the addresses that it names, and counts no error", async () => {
      const port = await freePort();
      const routes = [{ ...root, maintenancePage: largestPage }, { host: "*", path: "/plain" }, { port }];
      await site.serve(routes, { maintenance: { retryAfterMs: 90_000, allow: ["127.0.0.9"] } });
      const headers = { "retry-after": "90", "cache-control": "no-store" };
      const html = { ...headers, "content-type": "text/html; charset=utf-8" };
      const { body, ...answer } = await site.get("/");
      expect([answer, isThePage(body)]).toMatchObject([{ status: 503, headers: html }, true]);
      expect(await site.get("/plain")).toMatchObject({ status: 503, body: "this site is down for maintenance\n", headers });
      expect([await greet(port), await site.counted()]).toEqual(["closed", [["r1", 0, 0]]]);
      expect(await site.status("/", {}, "127.0.0.9")).toBe(200);
      await site.serve(routes);
      expect(await site.who("/")).toBe("a");
    });

    it("leads each route to its port, counts them together, and drains them all", async () => {
      const ssh = await site.start("s", "tcp");
      const port = await freePort();
      const routes = [root, { port, to: "ssh" }];
      const targets = [{ route: `TCP port ${port}`, port: "ssh" }];
      const instance = { id: "a", host: "127.0.0.1", port: site.app.port, ports: { ssh: ssh.port } };
      await site.serve(routes, { sides: [], level7Sides: [{ name: "r1", weight: 10_000, instances: [instance], targets }] });
      const session = connect({ host: "127.0.0.1", port });
      session.write("hi");
      expect([String(await once(session, "data")), await site.who("/")]).toEqual(["s:hi", "a"]);
      expect(await site.counted()).toEqual([["r1", 2, 0]]);

      await site.serve(routes, { sides: [] });
      expect(site.rig.reportOf("site")?.draining).toEqual(["a"]);
      session.destroy();
      await expect.poll(() => site.rig.reportOf("site")?.draining).toEqual([]);
    });

    it("reaches an instance that speaks HTTPS with a certificate that nobody knows, also by websocket", async () => {
      const { certificate: cert, key } = await (await deriveCa("s".repeat(32), "own")).issueEdge(["other.test"], 1);
      const server = createHttpsServer({ cert, key }, ({ socket }, response) =>
        response.end(`SNI ${(socket as TLSSocket).servername}`),
      );
      new WebSocketServer({ server }).on("connection", (socket) => socket.on("message", (data: Buffer) => socket.send(data)));
      await once(server.listen(0, "127.0.0.1"), "listening");
      onTestFinished(() => server.close().closeAllConnections());
      const { port } = server.address() as AddressInfo;
      const instances = [{ id: "a", host: "127.0.0.1", port, ports: { web: port } }];
      await site.serve([root], {
        sides: [{ name: "r1", weight: 10_000, instances, targets: [{ route: "*/", port: "web", https: true }] }],
      });
      for (const name of ["a.test", "b.test", "a.test"]) expect(await site.who("/", { host: `${name}:80` })).toBe(`SNI ${name}`);
      const socket = await site.socket();
      socket.send("ping");
      expect(String((await once(socket, "message"))[0])).toBe("ping");
      socket.terminate();
    });

    it.skipIf(!hasIpv6)("listens on IPv6 once it is told to, and serves IPv4 where it cannot", async () => {
      await site.serve([root]);
      await expect(site.status("/", {}, "::1")).rejects.toThrow("ECONNREFUSED");
      site.set({ ipv6: true });
      await expect.poll(() => site.status("/", {}, "::1")).toBe(200);
      const port = await freePort();
      const takenPort = await freePort();
      const other = createServer().listen({ ...ipv6Socket, port: takenPort });
      await once(other, "listening");
      onTestFinished(() => void other.close());
      const routes = [{ port, allow: ["::/0"] }, { port: takenPort }];
      await site.rig.route("db", routingOf([sideOf("r1", 10_000, await site.start("d", "tcp"))], { routes }));
      await site.serve([{ ...root, allow: ["::1"] }]);
      expect([await site.status("/", {}, "::1"), await site.status("/")]).toEqual([200, 403]);
      expect([await greet(port, "::1"), await greet(port), await greet(takenPort)]).toEqual(["d:hi", "closed", "d:hi"]);
      expect(site.rig.report?.message).toBe(`cannot listen on [::]:${takenPort}: another program has that port`);
    });
  });
