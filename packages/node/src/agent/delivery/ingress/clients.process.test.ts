/** Whose errors count against a release, with the counters of both real proxies. */
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { evaluateCandidate } from "@aether/core/internal/delivery/deployment/canary-analysis";
import { proxyKinds } from "@aether/core/internal/delivery/ingress/settings";
import { failsForVisitors } from "@aether/core/internal/delivery/routing/clients";
import { byClientMark, noTraffic, trafficOfRoute } from "@aether/core/internal/delivery/routing/counters";
import { routeText, sideHeader } from "@aether/core/internal/delivery/routing/plan";
import { clientGroupOf } from "./builtin/clients.ts";
import { haproxyObstacle } from "./haproxy/haproxy.ts";
import { freePort, routingOf, sideOf } from "./testing/instance.ts";
import { Rig } from "./testing/rig.ts";
import { Stage } from "./testing/stage.ts";

const noHaproxy = await haproxyObstacle();
const alice = "198.51.100.1";
const bob = "198.51.100.2";

class Hold extends Stage {
  #serial = 0;

  /** The candidate `new` has all visitors. */
  async begin(path = "/") {
    const stable = await this.start("old");
    const candidate = await this.start("new");
    const rules = [
      { by: "header", name: sideHeader, value: "stable", side: "old" },
      { by: "header", name: sideHeader, value: "candidate", side: "new" },
    ] as const;
    await this.rig.route(
      `web${++this.#serial}`,
      routingOf([sideOf("old", 0, stable), sideOf("new", 10_000, candidate)], { rules, routes: [{ host: "*", path }] }),
    );
    return { stable, candidate };
  }

  /** Each call changes the routes of the same new service. */
  async beginRoutes() {
    const name = `web${++this.#serial}`;
    const routing = routingOf([sideOf("new", 10_000, await this.start("new"))]);
    return (...paths: string[]) =>
      this.rig.route(name, {
        ...routing,
        routes: paths.map((path) => ({ host: "*", path, ...(path === "/pay" && { stripPrefix: true }) })),
      });
  }

  async visit(client: string, path: string, times: number, method = "GET"): Promise<void> {
    await Promise.all(Array.from({ length: times }, () => this.get(path, { method, headers: { "x-forwarded-for": client } })));
  }

  async traffic(marks = [byClientMark]) {
    const readings = await this.rig.entrance.traffic([`web${this.#serial}`, ...marks]);
    return readings.find(({ side }) => side === "new") ?? noTraffic;
  }

  probe = (withFailedPages: boolean) =>
    this.rig.entrance.probe({ service: `web${this.#serial}`, stable: "old", candidate: "new", withFailedPages });

  verdict = async () =>
    evaluateCandidate(noTraffic, await this.traffic(), { minRequests: 0, maxErrorRate: 100, maxLatencyMs: null });
}

const proxies = proxyKinds.filter((kind) => kind !== "haproxy" || noHaproxy === null);

describe.each(proxies)("%s with a client in a private network who varies X-Forwarded-For", (proxy) => {
  const peer = "127.0.0.1";
  const carol = "2001:db8:0:5::1";

  it.each([
    ["counts one client while no proxy is declared", {}, [peer, peer, peer]],
    ["tells visitors apart if that client is a trusted proxy", { trustedProxies: [peer] }, [alice, carol, peer]],
  ])("%s", async (_, trust, counted) => {
    const hold = new Hold();
    hold.rig = new Rig({ address: peer, httpPort: await freePort(), httpsPort: await freePort(), proxy, ...trust });
    onTestFinished(async () => {
      hold.clear();
      await hold.rig.end();
    });
    await hold.begin();
    for (const header of [`${bob}, ${alice}`, carol, "unknown"]) await hold.visit(header, "/", 1);
    const { clients = [] } = await hold.traffic();
    const groups = clients.flatMap(({ requests }, group) => Array.from({ length: requests }, () => group));
    expect(groups).toEqual(counted.map(clientGroupOf).toSorted((a, b) => a - b));
  });
});

describe.each(proxies)("%s", (proxy) => {
  const hold = new Hold();
  beforeAll(async () => {
    const ports = { httpPort: await freePort(), httpsPort: await freePort() };
    hold.rig = new Rig({ address: "127.0.0.1", ...ports, proxy, trustedProxies: ["127.0.0.1/32"] });
  });
  afterEach(() => hold.clear());
  afterAll(() => hold.rig.end());

  it("does not count a page that fails in both releases, but one that fails only in the candidate", async () => {
    const { stable } = await hold.begin();
    await hold.visit(alice, "/fail", 10);
    expect(failsForVisitors(await hold.traffic(), 0.5, ["/"])).toBe(false);
    await hold.visit(alice, "/", 68);
    await expect.poll(() => stable.seen).toEqual(["GET /fail"]);
    expect(await hold.verdict()).toMatchObject({ verdict: "fine", why: expect.stringContaining("10 errors that both releases") });
    await hold.visit(alice, "/fail/new", 10);
    await expect.poll(hold.verdict).toMatchObject({ verdict: "little-traffic" });
    await hold.visit(bob, "/fail/new", 10);
    await expect.poll(hold.verdict).toMatchObject({ verdict: "worse" });
  });

  it("probes a route's front page in both releases, and takes that for no visitor's requests", async () => {
    await hold.begin("/fail/new");
    const { stable, candidate } = await hold.probe(false);
    expect(Math.min(stable.requests, candidate.requests)).toBeGreaterThan(0);
    expect([stable.errors, candidate.errors]).toEqual([0, candidate.requests]);
    expect(await hold.traffic()).toMatchObject({ requests: 0 });
  });

  it("probes a failed page only on request, and only if it is a plain GET that the stable release serves", async () => {
    await hold.begin();
    await hold.visit(alice, "/fail", 5);
    await hold.visit(alice, "/fail/new", 5, "POST");
    expect((await hold.probe(true)).candidate.errors).toBe(0);
    await hold.visit(alice, "/fail/new", 5);
    expect((await hold.probe(false)).candidate.errors).toBe(0);
    expect((await hold.probe(true)).candidate.errors).toBeGreaterThan(0);
  });

  it("ends a probe whose requests hang", async () => {
    await hold.begin("/hold");
    expect((await hold.probe(false)).candidate).toMatchObject({ requests: 0, unanswered: 5 });
  });

  it.each(["/fail/new", "/drop"])("does not count one client's errors at %s, but those of two", async (path) => {
    const { stable } = await hold.begin();
    await hold.visit(bob, "/", 20);
    await hold.visit(alice, path, 40, "POST");
    expect(await hold.verdict()).toMatchObject({ verdict: "fine", candidate: { errors: 40 } });
    expect(failsForVisitors(await hold.traffic(), 0.5, ["/"])).toBe(false);
    await hold.visit(bob, path, 30, "POST");
    await expect.poll(hold.verdict).toMatchObject({ verdict: "broken" });
    expect(failsForVisitors(await hold.traffic(), 0.5, ["/"])).toBe(true);
    expect(stable.seen).toEqual([]);
  });

  it.each(["a service", "its successor"])("counts the routes to one port apart, for %s", async () => {
    const setRoutes = await hold.beginRoutes();
    const countsOf = async (path: string) => trafficOfRoute(await hold.traffic(), routeText({ host: "*", path }));
    await setRoutes("/", "/pay", "/drop");
    await hold.visit(alice, "/", 30);
    await hold.visit(alice, "/pay/fail", 4);
    await hold.visit(bob, "/pay/fail", 3);
    await hold.visit(bob, "/pay", 2);
    await hold.visit(bob, "/drop", 1, "POST");
    await expect.poll(() => hold.traffic()).toMatchObject({ requests: 40, errors: 8, unanswered: 1 });
    expect((await hold.traffic()).clients?.[clientGroupOf(alice)]).toMatchObject({ requests: 34, errors: 4 });
    expect(await countsOf("/")).toMatchObject({ errors: 0 });
    expect(await countsOf("/drop")).toMatchObject({ requests: 1, errors: 1 });
    await setRoutes("/blog", "/", "/pay");
    const pay = await countsOf("/pay");
    expect(pay).toMatchObject({ requests: 9, errors: 7 });
    expect(pay.clients?.[clientGroupOf(bob)]).toMatchObject({ requests: 5, errors: 3 });
    expect(await hold.traffic([])).not.toHaveProperty("routes");
  });

  it("counts a client's slow and hanging requests, and takes an IPv6 network for one client", async () => {
    const { candidate } = await hold.begin();
    await hold.visit("2001:db8:0:5::1", "/slow", 1);
    await hold.visit("2001:db8:0:5::2", "/slow", 1);
    const held = hold.visit(alice, "/hold", 3);
    await expect.poll(() => candidate.held.length).toBe(3);
    const { clients = [], latency } = await hold.traffic();
    expect(clients[clientGroupOf("2001:db8:0:5::")]).toEqual({ requests: 2, errors: 0, hung: 0, latency });
    expect(clients[clientGroupOf(alice)]).toMatchObject({ requests: 0, hung: 3 });
    await hold.visit(bob, "/missing", 2);
    await expect.poll(() => hold.traffic()).toMatchObject({ clientErrors: 2, errors: 0 });
    // An older member would refuse its own command with these fields.
    expect(await hold.traffic([])).not.toHaveProperty("clients");
    for (const response of candidate.held) response.end();
    await held;
  });
});
