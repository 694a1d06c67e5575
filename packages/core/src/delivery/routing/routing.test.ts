import { beforeEach, describe, expect, it } from "vitest";
import { firstLost } from "../../cluster/agent/port-reuse-horizon.ts";
import { certificateController } from "../certificate/decide.ts";
import { certificateGrant } from "../certificate/grant.ts";
import { certificates, type CertificateRow } from "../certificate/state.ts";
import { renewalAt } from "../certificate/renewal.ts";
import { defaultSettings } from "../ingress/settings.ts";
import { entrances } from "../ingress/state.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { memberOf, readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import { agents } from "../../cluster/agent/state.ts";
import { SetRouting } from "./commands.ts";
import { entrancesBehind, isConfirmed, filterDrained } from "./confirmation.ts";
import { planTrafficSplit, defaultDrain } from "./plan.ts";
import type { Route, Routing } from "./spec.ts";
import { latencyQuantileMs, noTraffic, TrafficMeter } from "./traffic.ts";

let bench: RulesBench;
let sequence = 0;
const leader = memberOf("n1");
const side = (name: string, weight: number, ...ids: string[]) => ({
  name,
  weight,
  instances: ids.map((id) => ({ id, host: "10.0.0.1", port: 80 })),
});
const plain: Routing = {
  tenant: null,
  routes: [],
  sides: [side("r1", 10_000, "old")],
  rules: [],
  sticky: null,
  drain: defaultDrain,
  concurrency: 0,
};
const set = (id: string, more: Partial<Routing>) => bench.outcome(SetRouting.of(id, { routing: { ...plain, ...more } }));
const routed = (id: string, tenant: string | null, ...routes: Route[]) => set(id, { tenant, routes });

function receipt(node: string, type: string, id: string, state: object, boot = "boot") {
  const stamp = { epoch: { generation: 1, index: 1_000 + ++sequence }, boot, sequence };
  return bench.outcome({ type, id, stamp, state }, { name: node, role: "agent" });
}
const hello = (node: string, boot?: string, level = 8) =>
  receipt(node, "ReportAgent", node, { version: `0.${level}.0`, level, running: 0, strays: [], refused: [], obeys: null }, boot);
const confirm = (node: string, revision: number, draining: string[] = [], boot?: string) =>
  receipt(node, "ReportRouting", "shop", { revision, draining }, boot);
const contact = (node: string, to: string) =>
  bench.try({ type: "RecordAgentContact", id: node, contact: to, names: [node], asOf: bench.world.index }, leader);
const open = (id: string, more = {}) => bench.outcome({ type: "OpenEntrance", id, settings: { ...defaultSettings, ...more } });

beforeEach(() => {
  bench = readyCluster(1);
  bench.try({ type: "BeginGeneration", id: "current" }, leader);
  for (const [at, name] of ["e1", "e2", "inner"].entries()) {
    const hash = String(at + 1).repeat(64);
    bench.try({ type: "CreateAgentToken", id: hash.slice(0, 12), hash });
    bench.try({ type: "JoinAgent", id: name, hash, key: hash, address: "192.0.2.7" }, leader);
    hello(name, "boot");
  }
  for (const name of ["e1", "e2"]) open(name);
});

describe("an old instance", () => {
  const isDrained = (instance: string) => filterDrained(bench.world, "shop", [instance]).length === 1;
  const drained = () => isDrained("old");
  beforeEach(() => {
    set("shop", {});
    for (const node of ["e1", "e2"]) confirm(node, 1);
    set("shop", { sides: [side("r2", 10_000, "new")] });
    confirm("e1", 2);
  });

  it("is drained when every entrance has the revision and no connection to it", () => {
    expect([entrancesBehind(bench.world, "shop"), isConfirmed(bench.world, "shop", 1), drained()]).toEqual([["e2"], true, false]);
    confirm("e2", 2, ["old"]);
    expect([isConfirmed(bench.world, "shop"), drained()]).toEqual([true, false]);
    confirm("e2", 2);
    expect([drained(), isDrained("new")]).toEqual([true, false]);
  });

  it("waits for a silent entrance until it is lost, and again when it returns", () => {
    const seen = ["suspected", "lost", "reachable"].map((to) => (contact("e2", to), drained()));
    expect(seen).toEqual([false, true, false]);
  });

  it("waits while an earlier boot of an entrance may hold a lease", () => {
    hello("e2", "next");
    confirm("e2", 2, [], "next");
    expect(drained()).toBe(false);
    bench.try({ type: "CompleteHandover", id: "e2", since: bench.world.get(agents, "e2")?.row.handover }, leader);
    expect(drained()).toBe(true);
    confirm("e2", 2, [], "boot");
    expect(drained()).toBe(false);
  });

  it("waits for an entrance that closes until its agent says that the proxy has ended", () => {
    bench.try({ type: "CloseEntrance", id: "e2" });
    expect(drained()).toBe(false);
    receipt("e2", "ReportEntrance", "e2", { phase: "closed", proxy: null, host: "", message: "" });
    expect([drained(), bench.world.count(entrances)]).toEqual([true, 1]);
  });

  it("is not freed by a node that is no entrance, nor by a revision that never was", () => {
    expect([confirm("inner", 2), confirm("e2", 3), drained()]).toEqual(["forbidden", "stale", false]);
  });
});

describe("stale routes", () => {
  it("hold ports for any lost node, until it returns or an operator says that it is gone", () => {
    for (const node of ["inner", "e1", "e2"]) for (const to of ["suspected", "lost"]) contact(node, to);
    const seen = [firstLost(bench.world)?.node];
    contact("inner", "reachable");
    seen.push(firstLost(bench.world)?.node);
    bench.try({ type: "ShutDownAgent", id: "e1", force: true, reason: "gone" });
    seen.push(firstLost(bench.world)?.node);
    bench.try({ type: "RevokeAgent", id: "e2", reason: "stolen" });
    expect([...seen, firstLost(bench.world)]).toEqual(["inner", "e1", "e2", undefined]);
  });
});

describe("a route", () => {
  const done = ["RoutingSet"];

  it("cannot take another tenant's host, under any path, nor a port that is in use", () => {
    expect(routed("a", "red", { host: "shop.test", path: "/" }, { port: 5432 })).toEqual(done);
    expect(routed("b", "red", { host: "shop.test", path: "/api" })).toEqual(done);
    const taken = [{ host: "shop.test", path: "/login" }, { port: 5432 }];
    expect([...taken.map((route) => routed("c", "blue", route)), routed("c", "red", { host: "shop.test", path: "/" })]).toEqual(
      Array(3).fill("conflict"),
    );
    expect([routed("c", "blue", { host: "*", path: "/" }), routed("c", "blue", { port: 22 })]).toEqual([
      "forbidden",
      "forbidden",
    ]);
    expect([routed("c", null, { port: 443 }), open("e1", { httpPort: 5432 })]).toEqual(["conflict", "conflict"]);
    for (const id of ["a", "b"]) bench.try({ type: "RemoveRouting", id });
    expect(routed("c", "blue", ...taken)).toEqual(done);
  });

  it("holds no space or line break, and has weights that add up", () => {
    const odd = [
      { host: "a\nb", path: "/" },
      { host: "A.test", path: "/" },
      { host: "a", path: "/a b" },
      { host: "a", path: "/a\n" },
    ];
    for (const route of odd) expect(() => routed("a", null, route)).toThrow("SetRouting");
    expect([
      set("a", { sides: [side("r1", 9_999, "x")] }),
      set("a", { rules: [{ by: "header", name: "a", value: "b", side: "r9" }] }),
    ]).toEqual(["invalid", "invalid"]);
  });

  it("gives the share of a side without instances to the others", () => {
    const { shares } = planTrafficSplit({
      sides: [side("a", 2_000, "x"), side("b", 2_000), side("c", 6_000, "y"), side("d", 0, "z")],
      rules: [],
    });
    expect(shares).toEqual([
      { side: "a", below: 2_500 },
      { side: "c", below: 10_000 },
    ]);
  });
});

it("an entrance needs an agent, and one router id for each virtual address", () => {
  expect([open("nobody"), open("e1", { loadBalancers: ["front"] })]).toEqual(["not_found", "conflict"]);
  open("e1", { virtual: { address: "192.0.2.10", routerId: 10 } });
  expect(open("e2", { virtual: { address: "192.0.2.11", routerId: 10 } })).toBe("conflict");
});

it("a meter adds up what happened between readings, across a gap and a restart", () => {
  const meter = new TrafficMeter("shop");
  const reading = (entrance: string, series: string, requests: number) => ({
    entrance,
    sides: [{ ...noTraffic, routing: "shop", side: "r1", series, requests, inFlight: 1 }],
  });
  const rounds = [
    [reading("e1", "a", 100), reading("e2", "a", 50)],
    [reading("e1", "a", 110)],
    [reading("e1", "b", 3), reading("e2", "a", 70)],
  ];
  expect(rounds.map((round) => meter.advance(round).get("r1"))).toMatchObject([
    { requests: 0 },
    { requests: 10 },
    { requests: 23, inFlight: 2 },
  ]);
  expect([0.5, 0.95, 1].map((share) => latencyQuantileMs({ latency: [90, 0, 0, 9, 1] }, share))).toEqual([1, 5, 7]);
});

it("a meter names failed paths only with new errors, although an entrance remembers them for longer", () => {
  const meter = new TrafficMeter("shop");
  const pathsAfter = (requests: number, errors: number) => {
    const read = { ...noTraffic, routing: "shop", side: "r1", series: "a", requests, errors, failedPaths: ["/cart"] };
    return meter.advance([{ entrance: "e1", sides: [read] }]).get("r1")?.failedPaths;
  };
  expect([pathsAfter(1, 1), pathsAfter(2, 2), pathsAfter(3, 2), pathsAfter(3, 2)]).toEqual([
    undefined,
    ["/cart"],
    undefined,
    undefined,
  ]);
});

describe("a host's certificate", () => {
  const sealed = { keyId: "0".repeat(16), data: "A".repeat(40) };
  const rowOf = () => bench.world.get(certificates, "shop.test")?.row as CertificateRow;
  const sync = (thing: string): void => {
    for (const command of certificateController.reconcile(bench.world, { changed: new Set([thing]), due: [], sweep: false }, 0))
      bench.try(command, leader);
  };

  it("is renewed at half of a short life, and later after failures", () => {
    routed("shop", null, { host: "shop.test", path: "/", tls: "acme" });
    sync("routing/shop");
    expect(renewalAt(rowOf(), "ca")).toBe(0);
    bench.try(
      { type: "RecordHostCertificate", id: "shop.test", source: "acme", issuer: "ca", notBefore: 0, notAfter: 9_000, sealed },
      leader,
    );
    sync("secret/entrances/issued/shop.test");
    expect([renewalAt(rowOf(), "ca"), renewalAt(rowOf(), "another")]).toEqual([4_500, 0]);
    for (const _ of [1, 2]) bench.try({ type: "FailHostCertificate", id: "shop.test", issuer: "ca", message: "no" }, leader);
    expect(renewalAt(rowOf(), "ca") - (rowOf().failure?.at ?? 0)).toBe(120_000);
  });

  const issuedKey = () => sealedAt(bench.world, "entrances/issued/shop.test");
  const validMs = 90 * 86_400_000;
  function issueAndRemove(source: "acme" | "cluster"): void {
    routed("shop", null, { host: "shop.test", path: "/", tls: source });
    sync("routing/shop");
    const dates = { notBefore: bench.now, notAfter: bench.now + validMs };
    bench.try({ type: "RecordHostCertificate", id: "shop.test", source, issuer: "ca", ...dates, sealed }, leader);
    bench.try({ type: "RemoveRouting", id: "shop" });
    sync("routing/shop");
  }

  it("of an ACME server outlives its route, is served to nobody meanwhile, and is used again", () => {
    issueAndRemove("acme");
    expect(issuedKey()).toEqual(sealed);
    expect(certificateGrant.pathsFor(bench.world, "e1")).toEqual([]);
    routed("again", null, { host: "shop.test", path: "/", tls: "acme" });
    sync("routing/again");
    expect(renewalAt(rowOf(), "ca")).toBeGreaterThan(bench.now + validMs / 2);
    expect(certificateGrant.pathsFor(bench.world, "e1")).toEqual(["entrances/issued/shop.test"]);
  });

  it("that was kept goes when it expires", () => {
    issueAndRemove("acme");
    bench.now += validMs;
    for (const command of certificateController.reconcile(bench.world, { changed: new Set(), due: [], sweep: true }, bench.now))
      bench.try(command, leader);
    expect([rowOf(), issuedKey()]).toEqual([undefined, undefined]);
  });

  it("that was kept is not given to another tenant", () => {
    issueAndRemove("acme");
    routed("theirs", "red", { host: "shop.test", path: "/", tls: "acme" });
    sync("routing/theirs");
    expect([rowOf().issued, issuedKey()]).toEqual([null, undefined]);
  });

  it("of the cluster's own authority goes with its route", () => {
    issueAndRemove("cluster");
    expect([rowOf(), issuedKey()]).toEqual([undefined, undefined]);
  });

  it("of a tenant is a secret of that tenant, which only entrances get", () => {
    routed("shop", "red", { host: "shop.test", path: "/", tls: { secret: "entrances/acme-account" } });
    sync("routing/shop");
    expect(["e1", "inner"].map((node) => certificateGrant.pathsFor(bench.world, node))).toEqual([
      ["tenants/red/entrances/acme-account"],
      [],
    ]);
  });
});
