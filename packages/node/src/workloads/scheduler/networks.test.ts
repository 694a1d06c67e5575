/** Addresses of bridged machines, under the real scheduler. */
import { beforeEach, describe, expect, it } from "vitest";
import { reportedEndpoint } from "@aether/core/internal/delivery/discovery/state";
import { memberOf, operator } from "@aether/core/internal/testing/rules-bench";
import type { FoundAddress } from "@aether/core/internal/workloads/network/nic";
import type { WantedNic } from "@aether/core/internal/workloads/spec/keys/machine";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { defaultPolicy } from "@aether/core/internal/workloads/tenant/policy";
import { Market } from "./testing/market.ts";

const digest = `sha256:${"ab".repeat(32)}`;
const file = { digest, name: "disk" };
const lan = {
  interface: "br0",
  subnet: "192.0.2.0/24",
  gateway: "192.0.2.101",
  range: { from: "192.0.2.100", to: "192.0.2.104" },
};
const ann = { name: "ann@shop", role: "operator" } as const;
let m: Market;

const machine = (nic: Partial<WantedNic> = {}, spec: Partial<WorkloadSpec> = {}): WorkloadSpec =>
  specOf(spec, {
    kind: "vm",
    command: [],
    ports: [],
    vm: { engine: "qemu", machine: "q35", balloon: false, kernel: file, initrd: file, network: { name: "lan", ...nic } },
  });
const run = (name: string, ...wanted: Parameters<typeof machine>) =>
  m.order("DeclareWorkload", name, { spec: machine(...wanted) });
const nicsOf = (name: string) => m.show(name).instances.map(({ nic }) => nic);
const addressesOf = (name: string) => nicsOf(name).map((nic) => nic?.address);

function ask(type: string, id: string, fields: object = {}, actor = operator): string {
  const answer = m.try({ type, id, ...fields }, actor);
  return answer.ok ? "ok" : answer.rejection.message;
}

/** The node reports this for all of its machines. */
async function find(node: string, found?: FoundAddress): Promise<void> {
  m.box(node).reports = found === undefined ? {} : { found };
  await m.pass(6_000);
}
const on = (node: string) => ({ constraints: { ...specOf().constraints, nodes: [node] } });

beforeEach(() => {
  m = new Market("a", "b");
  m.must("SetTenant", "shop", { tenant: { quota: {}, vlan: null, policy: { ...defaultPolicy, networks: ["lan"] } } });
  m.must("AddOperator", ann.name, { role: "operator" });
  for (const name of ["disk", "disk@shop"]) {
    const tag = { name, version: "1", file: "disk", temporary: false };
    m.must("TagArtifact", digest, { bytes: 1, by: "", heldAt: m.clock.now(), tag }, memberOf("n1"));
  }
  m.must("SetVmNetwork", "lan", { network: lan });
});

describe("a range", () => {
  it("gives no address twice, also within one batch, and none that is the gateway's or a node's", async () => {
    m.reportAgent("a", { host: "192.0.2.103" });
    m.must("DeclareWorkload", "one", { spec: machine({}, { replicas: 2 }) });
    await run("two", {}, { replicas: 2 });
    const nics = [...nicsOf("one"), ...nicsOf("two")];
    expect(nics.map((nic) => `${nic?.address}`).toSorted()).toEqual(["192.0.2.100", "192.0.2.102", "192.0.2.104"]);
    expect(new Set(nics.map((nic) => nic?.mac)).size).toBe(3);
    expect(m.why("two")).toEqual(["network: the range of network lan has no free address"]);
  });

  it("keeps an instance's addresses through a stop, an update and a move, and never runs it twice", async () => {
    await run("db");
    const before = nicsOf("db");
    await m.order("StopWorkload", "db");
    await run("other");
    m.onEntry = () => expect(m.show("db").instances.length).toBeLessThan(2);
    for (const node of ["a", "b"]) {
      await run("db", {}, { ...on(node), onDrain: "stop" });
      await m.pass(31_000);
      expect([m.where("db"), nicsOf("db")]).toEqual([[`${node} running`], before]);
    }
    expect(addressesOf("other")).toEqual(["192.0.2.102"]);
  });

  it("takes an address back only when its instance is unwanted and has stopped", async () => {
    await run("db");
    m.stopsTo = "stopping";
    await m.order("RemoveWorkload", "db", { purge: true });
    await run("early");
    expect(ask("RemoveVmNetwork", "lan")).toBe("db.0 is in network lan");
    m.stopsTo = "stopped";
    await m.pass();
    await run("late");
    expect([addressesOf("early"), addressesOf("late")]).toEqual([["192.0.2.102"], ["192.0.2.100"]]);
  });

  it.each(["lost", "suspected"] as const)(
    "holds a freed address back from other tenants, for 5 minutes and while a node is %s",
    async (contact) => {
      await run("theirs", {}, { tenant: "shop" });
      await m.order("RemoveWorkload", "theirs", { purge: true });
      await run("ours", {}, on("a"));
      expect(addressesOf("ours")).toEqual(["192.0.2.102"]);
      await m.contact("b", contact);
      await m.pass(300_000);
      await run("fixed", { address: "192.0.2.100" }, on("a"));
      expect(m.why("fixed")).toEqual([expect.stringContaining(`192.0.2.100 is held back while b is ${contact}`)]);
      await m.contact("b", "reachable");
      await m.pass(20_000);
      expect(addressesOf("fixed")).toEqual(["192.0.2.100"]);
    },
  );

  it("holds it back while the leader has not heard some node, which no leader may have lasted long enough to suspect", async () => {
    await run("theirs", {}, { tenant: "shop" });
    await m.order("RemoveWorkload", "theirs", { purge: true });
    m.liveness.isUnsure = true;
    await m.pass(300_000);
    await run("fixed", { address: "192.0.2.100" });
    expect(m.why("fixed")).toEqual([expect.stringContaining("192.0.2.100 is held back until one leader has heard all nodes")]);
    m.liveness.isUnsure = false;
    await m.pass(20_000);
    expect(addressesOf("fixed")).toEqual(["192.0.2.100"]);
  });

  it("lets the second of two workloads that were declared with one address wait", async () => {
    m.must("DeclareWorkload", "one", { spec: machine({ address: "192.0.2.50" }) });
    await run("two", { address: "192.0.2.50" });
    expect([addressesOf("one"), m.why("two")]).toEqual([["192.0.2.50"], ["network: another instance has 192.0.2.50"]]);
    expect(ask("DeclareWorkload", "three", { spec: machine({ mac: `${nicsOf("one")[0]?.mac}` }) })).toMatch(
      /^another instance has 02:/,
    );
  });
});

describe("an address that a node has found", () => {
  const lease = { address: "192.0.2.200", by: "dhcp", leaseSeconds: 60 } as const;

  it("stays with its holder, and goes to the next claimant when the holder's lease has ended", async () => {
    await run("first", { address: "dhcp" }, on("a"));
    await run("second", { address: "dhcp" }, { ...on("b"), tenant: "shop" });
    await find("a", lease);
    await find("b", lease);
    expect(nicsOf("first")).toMatchObject([{ address: lease.address, source: "dhcp" }]);
    expect(nicsOf("second")).toMatchObject([{ address: null, refused: { why: "another instance has that address" } }]);
    await find("a");
    await m.pass(305_000);
    expect([addressesOf("first"), addressesOf("second")]).toEqual([[null], [lease.address]]);
  });

  it.each([
    ["has another lease", () => find("a")],
    ["is purged", () => m.order("RemoveWorkload", "ours", { purge: true })],
  ])("that another tenant's machine had counts only 5 minutes after that machine %s", async (_, giveUp) => {
    await run("ours", { address: "dhcp" }, on("a"));
    await find("a", lease);
    await run("theirs", { address: "dhcp" }, { ...on("b"), tenant: "shop" });
    await giveUp();
    await find("b", lease);
    await m.pass(270_000);
    expect(nicsOf("theirs")).toMatchObject([{ address: null, refused: { why: expect.stringContaining("held back") as string } }]);
    await m.pass(40_000);
    expect(addressesOf("theirs")).toEqual([lease.address]);
  });

  it.each([
    ["192.0.2.101", "the gateway"],
    ["192.0.2.9", "a node's address"],
    ["192.0.2.104", "in the range"],
    ["192.0.2.255", "no host's address"],
    ["198.51.100.1", "no host's address"],
  ])("does not count if it is %s: %s", async (address, why) => {
    m.reportAgent("b", { host: "192.0.2.9" });
    await run("db", { address: "dhcp" }, on("a"));
    await find("a", { ...lease, address });
    expect(nicsOf("db")).toMatchObject([{ address: null, refused: { why: expect.stringContaining(why) as string } }]);
  });

  it("counts on the guest agent's word only without a tenant", async () => {
    await run("theirs", { address: "dhcp" }, { ...on("a"), tenant: "shop" });
    await find("a", { address: "192.0.2.60", by: "guest" });
    await run("ours", { address: "dhcp" }, on("a"));
    expect([addressesOf("theirs"), addressesOf("ours")]).toEqual([[null], ["192.0.2.60"]]);
  });

  it("gives a machine without ports no name until it is known", async () => {
    m.box("a").reports = { host: "", ports: [] };
    await run("db", { address: "dhcp" }, on("a"));
    const endpoint = () => reportedEndpoint(m.world, m.show("db").instances[0]?.placement ?? "");
    expect(endpoint()).toBeUndefined();
    m.box("a").reports = { host: lease.address, ports: [], found: lease };
    await m.pass();
    expect(endpoint()).toMatchObject({ host: lease.address, ports: [] });
  });
});

describe("a tenant's people", () => {
  it.each([
    [{}, "ok"],
    [{ address: "192.0.2.104" }, "ok"],
    [{ name: "dmz" }, "tenant shop has no grant for the network dmz"],
    [{ address: "192.0.2.50" }, "a tenant cannot choose 192.0.2.50"],
    [{ address: "dhcp" }, "a tenant cannot choose dhcp"],
    [{ mac: "00:50:56:9a:01:02" }, "a tenant cannot choose 00:50:56:9a:01:02"],
  ])("ask for %o: %s", (nic, answer) => {
    m.must("SetVmNetwork", "dmz", { network: { subnet: "198.51.100.0/24" } });
    expect(ask("DeclareWorkload", "web", { spec: machine(nic) }, ann)).toBe(answer);
  });

  it("keep what an operator has set", async () => {
    const imported = { mac: "00:50:56:9a:01:02", address: "192.0.2.50" };
    await run("web", imported, { tenant: "shop" });
    expect(ask("DeclareWorkload", "web", { spec: machine(imported, { priority: 1 }) }, ann)).toBe("ok");
  });
});

describe("a network", () => {
  it.each([
    [{ subnet: "192.0.0.0/16" }, "network lan has 192.0.2.0/24"],
    [{ subnet: "169.0.0.0/8" }, "169.0.0.0/8 is no subnet for machines"],
    [{ subnet: "10.0.0.1/24" }, "10.0.0.1/24 is an address in a subnet"],
    [{ subnet: "10.0.0.0/24", gateway: "10.0.1.1" }, "10.0.1.1 is no host's address in 10.0.0.0/24"],
    [{ subnet: "10.0.0.0/24", range: { from: "10.0.0.9", to: "10.0.0.8" } }, "a range has 1 to 65536 addresses"],
  ])("cannot be %o", (network, message) => {
    expect(ask("SetVmNetwork", "dmz", { network })).toBe(message);
  });

  it("keeps its VLAN while a machine runs in it, and has only nodes with its interface bid", async () => {
    m.box("a").lacks = { "network:br0:": "the node has no Ethernet interface br0" };
    await run("db", {}, { replicas: 2 });
    expect(m.where("db")).toEqual(["b running", "b running"]);
    expect(ask("SetVmNetwork", "lan", { network: { ...lan, vlan: 20 } })).toMatch(/^db runs in network lan/);
    expect(ask("SetVmNetwork", "lan", { network: { ...lan, dns: ["192.0.2.1"] } })).toBe("ok");
  });
});
