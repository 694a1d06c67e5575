import { beforeEach, describe, expect, it } from "vitest";
import { certificateController } from "../certificate/decide.ts";
import { certificates } from "../certificate/state.ts";
import { EntranceOpened } from "../ingress/events.ts";
import { shownEntrances } from "../ingress/routes.ts";
import { defaultSettings, type EntranceSettings } from "../ingress/settings.ts";
import type { Command } from "../../kernel/command.ts";
import { memberOf, readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import { SetRouting } from "./commands.ts";
import { defaultDrain } from "./plan.ts";
import type { HttpRoute } from "./spec.ts";

let bench: RulesBench;
let sequence = 0;
const leader = memberOf("n1");

/** "done", or the reason and its message. */
function told(command: Command): string {
  const answer = bench.try(command);
  return "rejected" in answer ? `${answer.reason}: ${answer.message}` : "done";
}
const routed = (id: string, tenant: string | null, route: Partial<HttpRoute>) => {
  const routes = [{ host: "shop.test", path: "/", ...route }];
  return told(
    SetRouting.of(id, { routing: { tenant, routes, sides: [], rules: [], sticky: null, drain: defaultDrain, concurrency: 0 } }),
  );
};
const open = (id: string, more: Partial<EntranceSettings> = {}) =>
  told({ type: "OpenEntrance", id, settings: { ...defaultSettings, ...more } });

function report(node: string, type: string, state: object): void {
  const stamp = { epoch: { generation: 1, index: 1_000 + ++sequence }, boot: "boot", sequence };
  bench.try({ type, id: node, stamp, state }, { name: node, role: "agent" });
}

beforeEach(() => {
  bench = readyCluster(1);
  bench.try({ type: "BeginGeneration", id: "current" }, leader);
  for (const [at, name] of ["old", "new"].entries()) {
    const hash = String(at + 1).repeat(64);
    bench.try({ type: "CreateAgentToken", id: hash.slice(0, 12), hash });
    bench.try({ type: "JoinAgent", id: name, hash, key: hash, address: "192.0.2.7" }, leader);
    report(name, "ReportAgent", { version: "0.8.0", level: 8, running: 0, strays: [], refused: [], obeys: null });
  }
});

it("refuses a new guard and a maintenance while an entrance's agent is outdated, and keeps the guards that there are", () => {
  const allow = ["192.0.2.0/24"];
  const maintain = (maintenance: object | null) => told({ type: "SetRoutingMaintenance", id: "a", maintenance });
  expect([open("old"), routed("a", null, {}), routed("b", null, { path: "/b", allow })]).toEqual(["done", "done", "done"]);
  report("old", "ReportAgent", { version: "0.7.0", level: 7, running: 0, strays: [], refused: [], obeys: null });
  const refusal = /^conflict: the entrance old takes no orders/;
  expect(routed("a", null, { allow })).toMatch(refusal);
  expect(maintain({ retryAfterMs: 60_000 })).toMatch(refusal);
  expect([routed("b", null, { path: "/b", allow, stripPrefix: true }), maintain(null)]).toEqual(["done", "done"]);

  report("old", "ReportAgent", { version: "0.8.0", level: 8, running: 0, strays: [], refused: [], obeys: null });
  expect([routed("a", null, { allow }), maintain({ retryAfterMs: 60_000 })]).toEqual(["done", "done"]);
});

describe("a wildcard host", () => {
  it("takes no host of another tenant or of the cluster, and loses none to them", () => {
    expect([routed("a", "bank", { host: "pay.shop.test" }), routed("b", null, { host: "www.own.test" })]).toEqual([
      "done",
      "done",
    ]);
    for (const host of ["*.shop.test", "*.own.test"]) expect(routed("c", "shop", { host })).toMatch(/^conflict/);
    expect(routed("c", "shop", { host: "*.eu.shop.test" })).toBe("done");
    for (const host of ["de.eu.shop.test", "*.eu.shop.test"])
      expect(routed("d", "bank", { host, path: "/x" })).toMatch(/^conflict/);
    expect([routed("d", "shop", { host: "de.eu.shop.test" }), routed("e", "bank", { host: "*.shop.test" })]).toEqual([
      "done",
      "done",
    ]);
  });

  it("covers no IP address, and no top-level domain for a tenant", () => {
    expect(routed("a", "shop", { host: "*.0.2.10" })).toMatch(/^invalid: .*IP addresses/);
    expect(routed("a", "shop", { host: "*.localhost" })).toMatch(/^forbidden/);
  });

  it("has its certificate in a secret whose path a person can type", () => {
    routed("a", null, { host: "*.shop.test", tls: "cluster" });
    for (const command of certificateController.reconcile(
      bench.world,
      { sweep: true, changed: new Set(), due: [] },
      0,
    ) as Command[])
      bench.try(command, leader);
    expect(bench.world.get(certificates, "*.shop.test")?.row.secret).toBe("entrances/issued/_.shop.test");
  });
});

describe("what an entrance cannot do is refused by name", () => {
  it("the built-in proxy and gRPC, also where `auto` has chosen it", () => {
    open("new");
    report("new", "ReportEntrance", { phase: "serving", proxy: "builtin", host: "192.0.2.7", message: "" });
    expect(routed("shop", null, { protocol: "grpc" })).toMatch(/^conflict: the entrance new runs the built-in proxy.*gRPC/);
    expect([open("new", { proxy: "haproxy" }), routed("shop", null, { protocol: "grpc" })]).toEqual(["done", "done"]);
    expect(open("new", { proxy: "builtin" })).toMatch(/^conflict: the built-in proxy cannot serve gRPC.*shop/);
  });

  it("gRPC on a local cluster, whose entrances have the built-in proxy unless they ask for HAProxy", () => {
    open("new");
    expect(routed("shop", null, { protocol: "grpc" })).toMatch(/runs the built-in proxy/);
  });

  it("the PROXY protocol from anybody, or in the built-in proxy", () => {
    const trusting = { proxyProtocol: true, trustedProxies: ["10.0.0.0/8"] } as const;
    expect(open("new", { proxyProtocol: true })).toMatch(/^invalid: .*only from trusted proxies/);
    expect(open("new", { ...trusting, proxy: "builtin" })).toMatch(
      /^conflict: the built-in proxy cannot serve the PROXY protocol/,
    );
    expect(open("new", trusting)).toBe("done");
  });
});

it("an entrance that is stored without IPv6 stays so, but one that is opened on all addresses has it", () => {
  const withIpv6 = () => shownEntrances(bench.world).flatMap(({ node, ipv6 }) => (ipv6 ? node : []));
  bench.world.apply([EntranceOpened.of("old", { settings: defaultSettings })]);
  expect([open("old", { httpPort: 81 }), open("new"), open("new", { httpPort: 81 })]).toEqual(["done", "done", "done"]);
  expect(withIpv6()).toEqual(["new"]);
  open("new", { address: "192.0.2.7" });
  expect(withIpv6()).toEqual([]);
});
