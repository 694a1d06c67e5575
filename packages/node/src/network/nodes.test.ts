import { networkNodes, isRotating } from "@aether/core/internal/network/node/state";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it } from "vitest";
import { Market } from "../workloads/scheduler/testing/market.ts";
import { keysOf, NetworkBench, routerReport } from "./testing/network-bench.ts";

const sql = { name: "sql", protocol: "tcp" } as const;
const dayMs = 86_400_000;

const relaysOf = ({ market }: NetworkBench): readonly string[] =>
  market.world.by(networkNodes, "has", "relay").map(({ id, row }) => `${id} ${row.relaySlot}`);

describe("a node", () => {
  it("reports only its own router, and no key of another node", async () => {
    const bench = await new NetworkBench(new Market("a", "b")).start();
    expect(bench.market.receipt("b", "ReportNetworkNode", "a", routerReport("c"))).toMatchObject({
      rejection: { reason: "forbidden" },
    });
    expect(bench.report("b", { nextKeys: keysOf("a") })).toMatchObject({
      rejection: { message: "node b reports a key of node a" },
    });
    expect(() => bench.report("b", { endpoints: ["example.com:7401"] })).toThrow("IP:PORT");
  });

  it("rotates its keys once for an order that is repeated", async () => {
    const bench = await new NetworkBench(new Market("a")).start();
    await bench.market.order("RotateNetworkKeys", "a");
    await bench.market.order("RotateNetworkKeys", "a");
    expect(bench.market.events("NetworkKeysOrdered")).toHaveLength(1);
    bench.report("a", { keys: keysOf("next"), rotated: bench.node("a")?.rotation ?? 0 });
    expect(Array.from(bench.market.world.all(networkNodes), ({ row }) => isRotating(row))).toEqual([false]);
  });
});

describe("relay nodes", () => {
  async function withNat(): Promise<NetworkBench> {
    const bench = await new NetworkBench(new Market("a", "b", "c", "d", "e", "home")).start();
    expect(relaysOf(bench)).toEqual([]);
    bench.report("home", { isBehindNat: true });
    return bench;
  }

  it("exist while a node is behind NAT, and follow the labels", async () => {
    const bench = await withNat();
    bench.market.must("LabelAgent", "a", { labels: { "network-relay": "no" } });
    bench.market.must("LabelAgent", "d", { labels: { "network-relay": "yes" } });
    await bench.market.pass(5_000);
    expect(relaysOf(bench)).toEqual(["b 1", "d 0"]);
    expect([bench.node("b")?.groups, bench.node("home")?.groups]).toEqual([
      ["node:b", "relays:"],
      ["node:home", "relayed:"],
    ]);
    bench.report("home");
    await bench.market.pass(5_000);
    expect(relaysOf(bench)).toEqual([]);
  });

  it("are replaced at once when they are lost, and one at a time when they drain", async () => {
    const bench = await withNat();
    await bench.market.pass(5_000);
    await bench.market.contact("a", "lost");
    await bench.market.pass(2_000);
    expect(relaysOf(bench)).toEqual(["b 1", "c 0"]);
    await bench.market.pass(120_000);
    for (const name of ["b", "c"]) bench.market.must("DrainAgent", name);
    await bench.market.pass(30_000);
    expect(relaysOf(bench)).toEqual(["c 0", "d 1"]);
    await bench.market.pass(60_000);
    expect(relaysOf(bench)).toEqual(["d 1", "e 0"]);
  });

  it("serve a node with a broken path for as long as it uses them", async () => {
    const bench = await new NetworkBench(new Market("a", "b", "down")).start();
    await bench.market.contact("down", "lost");
    const isRelayed = async (ms: number) => {
      await bench.market.pass(ms);
      return bench.node("a")?.groups.includes("relayed:");
    };
    bench.report("a", { brokenPaths: [{ peer: "down", cause: "silent" }] });
    expect(await isRelayed(1_000)).toBe(false);
    bench.report("a", { brokenPaths: [{ peer: "b", cause: "silent" }] });
    expect(await isRelayed(1_000)).toBe(true);
    bench.report("a", { usesRelay: true });
    expect(await isRelayed(1.5 * dayMs)).toBe(true);
    bench.report("a");
    expect(await isRelayed(dayMs)).toBe(false);
  });
});

describe("the mode", () => {
  it("stays as it is under a file that does not name it", async () => {
    const bench = await new NetworkBench(new Market("a")).start({ mode: "enforcing", port: 51_820 });
    expect(bench.configure({ allow_from: ["192.0.2.1"] })).toBe("accepted");
    expect(bench.section).toEqual({ mode: "enforcing", port: 51_820, allow_from: ["192.0.2.1"] });
  });

  it("becomes enforcing in a running cluster only after counting, and when nothing would be cut off", async () => {
    const bench = new NetworkBench(new Market("a", "b"));
    await bench.market.run("db", { type: "daemon" }, { ports: [sql] });
    expect(bench.configure({ mode: "enforcing" })).toContain("workloads are running");
    bench.configure({ mode: "counting" });
    await bench.market.pass();
    bench.report("a", { brokenPaths: [{ peer: "b", cause: "silent" }] });
    expect(bench.configure({ mode: "enforcing" })).toBe(
      "enforcing would cut off traffic: a does not reach b, db.a has no address, node b has no router",
    );
    bench.report("a");
    bench.market.receipt("b", "ReportNetworkNode", "b", { state: "loopback" });
    await bench.market.pass();
    expect(bench.configure({ mode: "enforcing" })).toBe("accepted");
  });

  it("refuses a program's routing to a private port when enforcing, and is not enforced while there is one", async () => {
    const bench = await new NetworkBench(new Market("a")).start({ mode: "counting" });
    const ports = [
      { name: "sql", port: 25_000 },
      { name: "open", port: 8080 },
    ];
    bench.market.box("a").reports = { host: "192.0.2.7", ports };
    await bench.market.run("db", {}, { ports: [sql, { name: "open", protocol: "tcp", host: 8080 }] });
    const route = (host: string, port: number): string => {
      const sides = [{ name: "only", weight: 10_000, instances: [{ id: "one", host, port }] }];
      const drain = { requestsMs: 0, connectionsMs: 0 };
      const routing = { tenant: null, routes: [], sides, rules: [], sticky: null, drain, concurrency: 0 };
      const answer = bench.market.try({ type: "SetRouting", id: "own", routing });
      return answer.ok ? "accepted" : `${answer.rejection.message}; ${answer.rejection.hint}`;
    };
    expect(route("192.0.2.7", 25_000)).toBe("accepted");
    expect(bench.configure({ mode: "enforcing" })).toContain("the routing own leads to the private port sql of db.0");
    expect(route("192.0.2.7", 8080)).toBe("accepted");
    expect(bench.configure({ mode: "enforcing" })).toBe("accepted");
    expect(route("192.0.2.7", 25_000)).toMatch(/private port sql of db\.0.*private = false/);
    expect(route(bench.address("db")?.id ?? "", 25_000)).toContain("private port sql of db.0");
    expect(route("192.0.2.99", 25_000)).toBe("accepted");
  });

  it("becomes off only when no file and no instance needs the network, and only then the range changes", async () => {
    const bench = await new NetworkBench(new Market("a")).start();
    bench.market.box("a").reports = { link: "veth" };
    await bench.market.run("web", {}, { internet: false });
    expect(bench.configure({ range: "10.200.0.0/16" })).toContain("network.range cannot change");
    expect(bench.configure({ range: "10.112.0.0/12" })).toBe("accepted");
    expect(bench.configure({ mode: "off" })).toBe("the private network is needed: web has internet = false");
    await bench.market.run("web");
    expect(bench.configure({ mode: "off" })).toBe("instances have interfaces in the private network: web.0");
    bench.market.box("a").reports = { link: "host" };
    await bench.market.pass();
    expect(bench.configure({ mode: "off" })).toBe("accepted");
    await bench.market.pass();
    expect([bench.node("a"), bench.address("web")]).toEqual([undefined, undefined]);
    expect(() => bench.market.must("DeclareWorkload", "db", { spec: specOf({ sharedWith: ["shop"] }) })).toThrow(
      "shared_with needs the private network",
    );
    await bench.start({ mode: "counting", range: "10.200.0.0/16" });
    expect(bench.address("web")?.id).toMatch(/^10\.200\./);
  });

  it("keeps workloads off a node without a router", async () => {
    const bench = await new NetworkBench(new Market("a")).start();
    bench.market.box("a").lacks = { "private-network": "it has no wg", "own-network": "it has no wg" };
    await bench.market.run("db", {}, { ports: [sql] });
    await bench.market.run("alone", {}, { ownNetwork: true });
    await bench.market.run("plain");
    expect(["db", "alone", "plain"].map((name) => bench.market.why(name)?.[0]?.split(":")[0])).toEqual([
      "private-network",
      "own-network",
      undefined,
    ]);
  });
});
