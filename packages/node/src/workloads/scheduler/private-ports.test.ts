import { ClusterConfigured } from "@aether/core/internal/cluster/cluster/events";
import { beforeEach, expect, it } from "vitest";
import { Market } from "./testing/market.ts";

const sql = { name: "sql", protocol: "tcp" } as const;
const refused = ["private-ports: 1 node cannot provide it (a: it has no nft)"];
let market: Market;

beforeEach(() => {
  market = new Market("a");
  market.box("a").lacks = { "private-ports": "it has no nft" };
  market.must("SetTenant", "shop", { tenant: { quota: {}, vlan: null } });
});

it("a private port waits for a node that can filter", async () => {
  await market.run("db", {}, { ports: [{ ...sql, private: true }] });
  await market.run("plain", {}, { ports: [sql] });
  expect([market.why("db"), market.where("plain")]).toEqual([refused, ["a running"]]);
  market.join("b");
  await market.pass();
  expect(market.where("db")).toEqual(["b running"]);
});

it("in a cluster with private ports, so do automatically chosen ports and all of a tenant's workloads", async () => {
  market.apply([ClusterConfigured.of("home", { configuration: { network: { private_ports: true } } })]);
  await market.run("chosen", {}, { ports: [sql] });
  await market.run("till", { tenant: "shop" });
  await market.run("fixed", {}, { ports: [{ ...sql, host: 5432 }] });
  await market.run("public", {}, { ports: [{ ...sql, private: false }] });
  expect([market.why("chosen"), market.why("till")]).toEqual([refused, refused]);
  expect([...market.where("fixed"), ...market.where("public")]).toEqual(["a running", "a running"]);
});

it("a workload says whether its address is private", async () => {
  market.box("a").lacks = {};
  await market.run("db", {}, { ports: [{ ...sql, private: true }] });
  await market.run("plain", {}, { ports: [sql] });
  expect([market.show("db").isAddressPrivate, market.show("plain").isAddressPrivate]).toEqual([true, undefined]);
});
