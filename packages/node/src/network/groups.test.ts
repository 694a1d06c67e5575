import { services } from "@aether/core/internal/delivery/application/state";
import { explainAccess } from "@aether/core/internal/network/address/explain";
import { listPeers } from "@aether/core/internal/network/node/state";
import { placements } from "@aether/core/internal/workloads/placement/state";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it } from "vitest";
import { serviceText, Site } from "../delivery/deployments/testing/site.ts";
import { StandbyMarket, volumeOf } from "../storage/replication/testing/standby-market.ts";
import { Market } from "../workloads/scheduler/testing/market.ts";
import { NetworkBench } from "./testing/network-bench.ts";

const sql = { name: "sql", protocol: "tcp", service: 5432 } as const;
const ofShop = { name: "ann@shop", role: "operator" } as const;
const db = (more = ""): string =>
  `[[services]]\nname = "db"\ncommand = ["db"]\ncpu = 0.1\n${more}\n[[services.ports]]\nname = "http"\n`;

async function withTenants<M extends Market>(market: M): Promise<NetworkBench<M>> {
  for (const tenant of ["shop", "bank"]) market.must("SetTenant", tenant, { tenant: { quota: {}, vlan: null } });
  return new NetworkBench(market).start();
}

function verdict(bench: NetworkBench, from: string, to: string, port: number | string): string {
  const caller = from === "entrance" ? from : bench.placement(from).row;
  const explained = explainAccess(bench.market.world, caller, bench.placement(to).row, port);
  if (explained.isAllowed) return "allowed";
  return explained.allow === null ? explained.reason : `${explained.allow.workload}: ${explained.allow.line}`;
}

describe("workloads", () => {
  it("are reached by their users at declared ports, and by nobody else", async () => {
    const bench = await withTenants(new Market("a"));
    await bench.market.run("db", {}, { ports: [sql] });
    await bench.market.run("web", {}, { uses: ["db"] });
    await bench.market.run("other");
    expect([5432, "sql", 22].map((port) => verdict(bench, "web", "db", port))).toEqual([
      "allowed",
      "allowed",
      "port-not-declared",
    ]);
    expect(verdict(bench, "other", "db", 5432)).toBe('other: uses = ["db"]');
    expect(verdict(bench, "db", "web", 80)).toBe('db: uses = ["web"]');
    expect(verdict(bench, "entrance", "db", 5432)).toBe("not-routed");
    expect(verdict(bench, "db", "db", 22)).toBe("allowed");
  });

  it("that are daemons do not reach each other, so their nodes are no peers", async () => {
    const bench = await withTenants(new Market("a", "b"));
    await bench.market.run("shipper", { type: "daemon" });
    expect(bench.node("a")?.groups).toEqual(["node:a", "service:/shipper"]);
  });

  it("follow the template of their own revision", async () => {
    const bench = await withTenants(new Market("a"));
    await bench.market.run("web", {}, { uses: ["db"] });
    bench.market.stopsTo = "stopping";
    await bench.market.run("web", {}, { uses: ["cache"] });
    const first = bench.market.events("NetworkAddressGiven")[0]?.id;
    expect(bench.market.events("NetworkAddressGrouped").filter(({ id }) => id === first)).toEqual([]);
    expect(bench.node("a")?.groups).toContain("uses:/db");
    bench.market.stopsTo = "stopped";
    await bench.market.pass();
    expect(bench.node("a")?.groups).toEqual(["node:a", "service:/web", "uses:/cache", "workload:/web"]);
  });
});

describe("a grant", () => {
  it("opens a service to one other tenant, and its withdrawal replaces no instance", async () => {
    const bench = await withTenants(new Market("a"));
    const declare = (spec: Partial<WorkloadSpec>) => bench.market.run("db", { tenant: "bank", ...spec }, { ports: [sql] });
    await declare({});
    await bench.market.run("till", { tenant: "shop" }, { uses: ["db"] });
    await bench.market.run("audit", {}, { uses: ["db"] });
    const { id } = bench.placement("db");
    expect(verdict(bench, "till", "db", 5432)).toBe('db: shared_with = ["shop"]');
    expect(bench.groups("till")).not.toContain("uses:bank/db");
    expect(bench.groups("audit")).toContain("uses:bank/db");
    await declare({ sharedWith: ["shop"] });
    expect(bench.groups("till")).toContain("uses:bank/db");
    await declare({ sharedWith: ["third"] });
    expect(bench.groups("till")).not.toContain("uses:bank/db");
    expect(bench.placement("db").id).toBe(id);
  });

  it("lets a tenant write the full name, and is withdrawn before the rollout has ended", async () => {
    const bench = await withTenants(new Site());
    const site = bench.market;
    const declareTill = () =>
      site.refusal({ type: "DeclareWorkload", id: "till", spec: specOf({ tenant: "shop" }, { uses: ["vault/db"] }) });
    await site.deploy(`name = "vault"\n${db()}`, undefined, { tenant: "bank" });
    expect(declareTill()).toContain("there is no service vault/db");
    await site.deploy(`name = "vault"\n${db('shared_with = ["shop"]')}`, undefined, { tenant: "bank" });
    expect(declareTill()).toBe("accepted");
    await site.pass();
    expect(bench.groups("till")).toEqual(["service:shop/till", "uses:bank/db", "workload:shop/till"]);
    for (const node of ["a1", "a2"]) site.box(node).lacks = { process: "it is full" };
    await site.deploy(`name = "vault"\n${db('environment = { A = "b" }')}`, undefined, { tenant: "bank" });
    expect(bench.groups("db-r1")).toContain("service:bank/db");
    expect(bench.groups("till")).not.toContain("uses:bank/db");
  });

  it.each(["is cancelled", "is taken back later"])("stays withdrawn when the release that withdrew it %s", async (ending) => {
    const bench = await withTenants(new Site());
    const site = bench.market;
    const deploy = (more: string) => site.deploy(`name = "vault"\n${db(more)}`, undefined, { tenant: "bank" });
    await deploy('shared_with = ["shop"]');
    await site.run("till", { tenant: "shop" }, { uses: ["db"] });
    await site.pass(20_000);
    expect(bench.groups("till")).toContain("uses:bank/db");
    if (ending === "is cancelled") for (const node of ["a1", "a2"]) site.box(node).lacks = { process: "it is full" };
    await deploy('environment = { A = "b" }');
    await site.pass(60_000);
    if (ending === "is cancelled") site.must("RollBackDeployment", "db.2", {});
    else site.must("RevertService", "db", {});
    await site.pass(60_000);
    expect(site.world.get(services, "db")?.row.stable?.spec.template.environment).toEqual({});
    expect(bench.groups("till")).not.toContain("uses:bank/db");
    await deploy('shared_with = ["shop"]');
    expect(bench.groups("till")).toContain("uses:bank/db");
  });

  it("cannot be used to catch the traffic for a name that another tenant uses", async () => {
    const bench = await withTenants(new Market("a"));
    await bench.market.run("ledger", { tenant: "bank" }, { uses: ["db"] });
    const spec = specOf(
      { sharedWith: ["bank"] },
      { kind: "container", image: { reference: `example.com/db@sha256:${"0".repeat(64)}` } },
    );
    const answer = bench.market.try({ type: "DeclareWorkload", id: "db", spec }, ofShop);
    expect(answer).toMatchObject({ rejection: { message: "the name db is taken" } });
  });
});

describe("an application", () => {
  const ports = '[[services.ports]]\nname = "http"\n[[services.ports]]\nname = "admin"\n';

  it("talks within itself at any port, and entrances reach its routed ports", async () => {
    const bench = await withTenants(new Site());
    await bench.market.deploy(serviceText(1, ports) + db());
    expect(bench.address("web-r1")?.row).toMatchObject({ alias: "web", routedPorts: ["http"] });
    expect(bench.groups("web-r1")).toEqual(["application:/shop", "routed:", "service:/web", "service:/web-r1"]);
    expect(verdict(bench, "web-r1", "db-r1", 22)).toBe("allowed");
    expect(["http", "admin"].map((port) => verdict(bench, "entrance", "web-r1", port))).toEqual(["allowed", "not-routed"]);
    expect(verdict(bench, "entrance", "db-r1", "http")).toBe("not-routed");
    expect(bench.node("edge")?.groups).toEqual(["entrances:", "node:edge"]);
  });

  it("keeps a release open to the entrances from its placement until it has drained", async () => {
    const bench = await withTenants(new Site());
    await bench.market.deploy(serviceText(1));
    await bench.market.deploy(serviceText(2));
    await bench.market.pass(60_000);
    expect(bench.market.running()).toBe("web-r2 ×4");
    const memberships = [...bench.market.events("NetworkAddressGiven"), ...bench.market.events("NetworkAddressGrouped")];
    expect(memberships.filter((event) => event["routedPorts"] === undefined)).toEqual([]);
  });

  it("moves to its new name's group in one entry, so that no connection ends", async () => {
    const bench = await withTenants(new Site());
    await bench.market.deploy(serviceText(1) + db());
    const from = bench.market.entries.length;
    await bench.market.order("RenameApplication", "shop", { to: "store" });
    const regroupings = bench.market.entries
      .slice(from)
      .filter((entry) => entry.some(({ type }) => type === "NetworkAddressGrouped"));
    expect(regroupings).toHaveLength(1);
    expect(bench.groups("db-r1")).toContain("application:/store");
  });
});

describe("networks of an application", () => {
  const image = `image = "registry.example.org/app@sha256:${"1".repeat(64)}"`;
  const on = (name: string, networks: string): string =>
    `[[services]]\nname = "${name}"\n${image}\ncpu = 0.1\npeer_group = "shop"\nnetworks = ${networks}\n`;
  const blueprint = `name = "shop"\n${on("proxy", '["default"]')}${on("web", '["default", "back"]')}${on("db", '["back"]')}`;

  it("let only those reach each other that share one", async () => {
    const bench = await withTenants(new Site());
    await bench.market.deploy(blueprint);
    await bench.market.pass();
    expect([verdict(bench, "proxy-r1", "web-r1", 80), verdict(bench, "web-r1", "db-r1", 5432)]).toEqual(["allowed", "allowed"]);
    expect(verdict(bench, "proxy-r1", "db-r1", 5432)).toBe('proxy: networks = ["default", "back"]');
    expect(verdict(bench, "db-r1", "proxy-r1", 80)).toBe('db: networks = ["back", "default"]');
  });

  it("are said not to separate until the network enforces", async () => {
    const bench = await new NetworkBench(new Site()).start({ mode: "counting" });
    expect(JSON.stringify(await bench.market.deploy(blueprint))).toContain("networks do not separate services");
  });
});

it("a range of ports keeps another workload's fixed port from its node, but not its own next revision", async () => {
  const { market } = await withTenants(new Market("a"));
  const container = { kind: "container", command: [], image: { reference: `a.test/b@sha256:${"1".repeat(64)}` } } as const;
  const run = (name: string, host: number, more: object = {}) =>
    market.run(name, {}, { ...container, ports: [{ name: "media", protocol: "udp", host, ...more }] });
  const held = () => [...market.world.all(placements)].flatMap(({ row }) => (row.ended === null ? (row.ports ?? []) : []));
  await run("turn", 10_000, { through: 20_000 });
  await run("inside", 15_000);
  await run("outside", 20_001);
  expect(held().toSorted()).toEqual(["10000-20000/udp", "20001/udp"]);
  await run("turn", 10_000, { through: 19_000 });
  expect(market.events("SuccessorChosen")).toMatchObject([{ node: "a", ports: ["10000-19000/udp"] }]);
});

it("the nodes of a database and its standby are peers while the standby lasts", async () => {
  const { market } = await new NetworkBench(await StandbyMarket.inSync()).start({ mode: "counting" });
  expect(listPeers(market.world, "a1")).toEqual(["a2"]);
  await market.declareDatabase({ failoverMs: 300_000, volumes: [volumeOf("data", 300_000)] });
  await market.pass(5_000);
  expect(market.standby()).toBeUndefined();
  expect(listPeers(market.world, "a1")).toEqual([]);
});
