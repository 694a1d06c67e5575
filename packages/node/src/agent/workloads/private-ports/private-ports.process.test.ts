/** The real rules in a real kernel, as another node, a container and a stranger meet them. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { tenantIdOf } from "../runtime/confinement.ts";
import { PortTable } from "./table.ts";
import { Rig, taskAt } from "./testing/rig.ts";
import { canMakeSite, engineRules, Site } from "./testing/site.ts";

const overBoth = (...places: readonly string[]): readonly string[] => places.flatMap((place) => [`tcp:${place}`, `udp:${place}`]);

const database = taskAt(25_432, { private: true, to: 5432 }, { kind: "container" });
const cache = taskAt(26_379, { private: true });
const published = taskAt(8080, { host: 8080, to: 5432 }, { kind: "container" });
const publishedAnywhere = taskAt(27_000, { private: false });
const unspecified = taskAt(28_000, {});
const ofTenant = taskAt(26_000, { to: 5432 }, { kind: "container", tenant: "shop" });
const tasks = [database, cache, published, publishedAnywhere, unspecified, ofTenant];

const privateOverIpv4 = overBoth("192.0.2.2:25432", "192.0.2.2:26379");
const privateTargets = [...privateOverIpv4, ...overBoth("2001:db8::2:26379")];
const publicTargets = overBoth("192.0.2.2:8080", "192.0.2.2:27000", "2001:db8::2:27000");
const unspecifiedTargets = overBoth("192.0.2.2:28000");
const allTargets = [...privateTargets, ...publicTargets, ...unspecifiedTargets];
const nodes = {
  "agent/a1": { host: "192.0.2.2", sources: ["2001:db8::2"] },
  "agent/a2": { host: "192.0.2.3", sources: ["2001:db8::3"] },
};

describe.skipIf(!canMakeSite)("a node's private ports", { timeout: 90_000 }, () => {
  const site = new Site();
  const dataDir = mkdtempSync(join(tmpdir(), "aether-private-"));
  const newTable = (): PortTable => new PortTable(dataDir, site.nft, site.nftCommand());
  let rig: Rig;

  beforeAll(async () => {
    await site.open();
    rig = new Rig(dataDir, newTable());
    await Promise.all([
      site.serve("node", [26_379, 27_000, 28_000]),
      site.serve("container", [5432]),
      site.serve("tenantContainer", [5432]),
      site.serve("peer", [21_000, 22_000, 443]),
    ]);
    await site.run("stranger", "ip route add 10.89.0.0/16 via 192.0.2.2");
  }, 90_000);

  afterAll(async () => {
    await rig.ports.close();
    await newTable().remove();
    site.close();
    rmSync(dataDir, { recursive: true });
  });

  it("are closed to a stranger before their task starts, while published ports stay open", async () => {
    const targets = [...allTargets, "tcp:10.89.0.2:5432"];
    await expect.poll(() => site.reached("stranger", targets), { timeout: 30_000 }).toEqual(targets);
    rig.obey();
    rig.ports.take({ whole: true, things: nodes, removed: [] });
    for (const task of tasks) await rig.ports.beforeStart(task);
    expect(await site.reached("stranger", targets)).toEqual([...publicTargets, ...unspecifiedTargets]);
  });

  it("are closed at the node's link-local address, and to broadcasts and multicasts", async () => {
    const targetsAt = (port: number) => [
      ...overBoth(`fe80::2%eth0:${port}`),
      `udp:ff02::1%eth0:${port}`,
      `udp:192.0.2.255:${port}`,
    ];
    expect(await site.reached("stranger", [...targetsAt(26_379), ...targetsAt(27_000)])).toEqual(targetsAt(27_000));
  });

  it("admit another node, the node itself and its containers, whose own connections go on", async () => {
    const ofContainer = [...privateOverIpv4, ...overBoth("192.0.2.3:21000")];
    const reached = [site.reached("peer", allTargets), site.reached("node", allTargets), site.reached("container", ofContainer)];
    expect(await Promise.all(reached)).toEqual([allTargets, allTargets, ofContainer]);
  });

  it("are closed at a virtual address, which the caller's node would not close to its tenants", async () => {
    await site.run("node", "ip address add 192.0.2.100/24 dev eth0");
    const reached = await site.reached("peer", ["tcp:192.0.2.100:26379", "tcp:192.0.2.100:27000"]);
    await site.run("node", "ip address del 192.0.2.100/24 dev eth0");
    expect(reached).toEqual(["tcp:192.0.2.100:27000"]);
  });

  it("do not take a neighbour with an address of the containers' subnet for a container", async () => {
    const countDropped = async () => Number(/counter packets (\d+)/.exec(await site.nft("list ruleset inet"))?.[1]);
    const before = await countDropped();
    await site.run("stranger", "ip address add 10.89.0.77/32 dev eth0; ip route add 192.0.2.2 dev eth0 src 10.89.0.77");
    // Without this the kernel would not answer the neighbour's ARP, where it filters by the reverse path itself.
    await site.run("node", "for each in all eth0; do echo 0 >/proc/sys/net/ipv4/conf/$each/rp_filter; done");
    await site.reached("stranger", ["udp:192.0.2.2:26379"]);
    await site.run("stranger", "ip address del 10.89.0.77/32 dev eth0");
    expect(await countDropped()).toBeGreaterThan(before);
  });

  it("follow a node that joins, and end its open connection when it leaves", async () => {
    const things = { "agent/a3": { host: "192.0.2.9" }, "agent/a4": { host: "1.2.3.4 }; flush ruleset" } };
    rig.ports.take({ whole: false, things, removed: [] });
    await expect.poll(() => site.reached("stranger", privateOverIpv4), { timeout: 30_000 }).toEqual(privateOverIpv4);
    const script =
      'const socket = require("node:net").connect(25432, "192.0.2.2"); process.stdin.pipe(socket).pipe(process.stdout)';
    const session = site.start("stranger", [process.execPath, "-e", script]);
    session.stdin.write("first");
    await once(session.stdout, "data");
    rig.ports.take({ whole: false, things: {}, removed: ["agent/a3"] });
    await rig.ports.check();
    session.stdin.write("second");
    expect(await Promise.race([once(session.stdout, "data"), sleep(1_000, "no answer")])).toBe("no answer");
  });

  it("admit a member that has no agent", async () => {
    rig.obey({}, {}, { "node/n1": { address: "192.0.2.9:7400" }, "node/n2": { address: "beta.example:7400" } });
    await rig.ports.check();
    expect(await site.reached("stranger", privateOverIpv4)).toEqual(privateOverIpv4);
  });

  it("include the automatically chosen ports when the cluster says so, and admit whom it names", async () => {
    rig.obey({ privatePorts: true, allowFrom: ["2001:db8::8/126", "2001:db8::9", "198.51.100.7/24"] });
    await rig.ports.check();
    expect(await site.reached("stranger", allTargets)).toEqual([...overBoth("2001:db8::2:26379"), ...publicTargets]);
  });

  it("keep a tenant's containers and processes to the tenant's own ports, here and on other nodes", async () => {
    const portsAt = (port: number) => ["tcp", "udp"].map((protocol) => ({ protocol, port }));
    rig.endpoints.set("endpoint/own.0.0", { tenant: "shop", host: "192.0.2.3", ports: portsAt(21_000) });
    rig.endpoints.set("endpoint/other.0.0", { tenant: "blog", host: "192.0.2.3", ports: portsAt(22_000) });
    await rig.ports.check();
    const allowed = overBoth("192.0.2.2:26000", "192.0.2.3:21000", "192.0.2.3:443", "192.0.2.2:8080", "192.0.2.2:27000");
    const others = [...privateOverIpv4, ...overBoth("192.0.2.3:22000", "10.89.0.2:5432")];
    const ofProcess = [...allowed, ...others, "tcp:127.0.0.1:26379", "tcp:2001:db8::3:22000"];
    const reached = [
      site.reached("tenantContainer", [...allowed, ...others]),
      site.reached("node", ofProcess, tenantIdOf("shop")),
      site.reached("node", ofProcess),
    ];
    expect(await Promise.all(reached)).toEqual([allowed, allowed, ofProcess]);
  });

  it("keep a tenant's running containers confined while the engine does not answer, and start no further one", async () => {
    rig.isEngineDown = true;
    const refusal = await rig.ports.beforeStart(ofTenant).catch((error: Error) => error.message);
    const reached = await site.reached("tenantContainer", ["tcp:192.0.2.3:21000", "tcp:192.0.2.3:22000"]);
    rig.isEngineDown = false;
    expect(reached).toEqual(["tcp:192.0.2.3:21000"]);
    expect(refusal).toContain("the engine does not answer");
  });

  it("come back after a firewall has flushed all rules, without waiting for the next check", async () => {
    rig.obey({ privatePorts: true });
    await rig.ports.check();
    await site.nft(`flush ruleset\n${engineRules}`);
    await expect.poll(() => site.nft("list tables"), { timeout: 10_000 }).toContain("-private");
    expect(await site.reached("stranger", allTargets)).toEqual(publicTargets);
  });

  it("replace an old copy of their table that a firewall has saved and loads again", async () => {
    rig.obey({ privatePorts: false });
    await rig.ports.check();
    const saved = await site.nft("list ruleset");
    rig.obey({ privatePorts: true });
    await rig.ports.check();
    await site.nft(`flush ruleset\n${saved}`);
    await expect.poll(() => site.reached("stranger", allTargets), { timeout: 20_000 }).toEqual(publicTargets);
  });

  it("come back after each flush while the agent is stopped", async () => {
    await rig.ports.close();
    for (let flushes = 0; flushes < 2; flushes++) {
      await site.nft(`flush ruleset\n${engineRules}`);
      await expect.poll(() => site.nft("list tables"), { timeout: 10_000 }).toContain("-private");
    }
    expect(await site.reached("stranger", allTargets)).toEqual(publicTargets);
  });

  it("stay closed while an agent starts, and admit the same nodes after a boot without members", async () => {
    rig = new Rig(dataDir, newTable(), tasks);
    await rig.ports.open();
    await rig.ports.check();
    expect(await site.reached("stranger", allTargets)).toEqual(publicTargets);
    // A boot leaves neither the table nor its keeper.
    await newTable().remove();
    rig.obey({ privatePorts: true });
    await rig.ports.beforeStart(database);
    const reached = [site.reached("peer", allTargets), site.reached("stranger", allTargets)];
    expect(await Promise.all(reached)).toEqual([allTargets, publicTargets]);
    expect(rig.logged).toEqual([]);
  });

  it("are closed to other nodes too while the private network is enforced, and not while it only counts", async () => {
    const network = { range: "10.112.0.0/12", port: 7401, blocked: [] };
    rig.obey({ privatePorts: true, network: { ...network, mode: "enforcing" } });
    await rig.ports.check();
    expect(await site.reached("peer", allTargets)).toEqual(publicTargets);
    expect(await site.reached("container", privateOverIpv4)).toEqual([]);
    rig.obey({ privatePorts: true, network: { ...network, mode: "counting" } });
    await rig.ports.check();
    expect(await site.reached("peer", allTargets)).toEqual(allTargets);
  });

  it("stay closed to a node, and so to its workloads, in a subnet of allow_from, unless the list names that node", async () => {
    const network = { mode: "enforcing", range: "10.112.0.0/12", port: 7401, blocked: [] } as const;
    await rig.ports.close();
    rig = new Rig(dataDir, newTable(), tasks);
    rig.ports.take({ whole: true, things: nodes, removed: [] });
    const subnets = ["192.0.2.0/24", "2001:db8::/64"];
    rig.obey({ privatePorts: true, allowFrom: subnets, network });
    await rig.ports.check();
    expect(await site.reached("stranger", allTargets)).toEqual(allTargets);
    expect(await site.reached("peer", allTargets)).toEqual(publicTargets);
    rig.obey({ privatePorts: true, allowFrom: [...subnets, "192.0.2.3", "2001:db8:0::3"], network });
    await rig.ports.check();
    expect(await site.reached("peer", allTargets)).toEqual(allTargets);
  });

  it("keep a tenant's instance with an interface from other nodes' unlisted ports while those may admit its node", async () => {
    const network = { mode: "counting", range: "10.112.0.0/12", port: 7401, blocked: [] } as const;
    await rig.ports.close();
    // Here the second container stands in for what comes out of the router.
    await site.run("node", "ip link set podman1 down; ip link set podman1 name aether0 up");
    rig = new Rig(dataDir, newTable(), [taskAt(26_000, {}, { tenant: "shop", network: { address: "10.89.1.2", link: "veth" } })]);
    rig.ports.take({ whole: true, things: nodes, removed: [] });
    rig.endpoints.set("endpoint/own.0.0", { tenant: "shop", host: "192.0.2.3", ports: [{ protocol: "tcp", port: 21_000 }] });
    rig.obey({ privatePorts: true, network });
    await rig.ports.check();
    const allowed = ["tcp:192.0.2.3:21000", "tcp:192.0.2.3:443"];
    expect(await site.reached("tenantContainer", [...allowed, "tcp:192.0.2.3:22000"])).toEqual(allowed);
    rig.obey({ privatePorts: true, allowFrom: ["192.0.2.0/24"], network: { ...network, mode: "enforcing" } });
    await rig.ports.check();
    expect(await site.reached("tenantContainer", [...allowed, "tcp:192.0.2.3:22000"])).toEqual(allowed);
  });

  it("leave no table when the last of them is gone", async () => {
    await rig.ports.close();
    rig = new Rig(dataDir, newTable(), [published]);
    rig.obey({ privatePorts: true });
    await rig.ports.check();
    expect(await site.nft("list tables")).toBe("table ip engine");
  });

  it("are called from a node's second network under the address that it has there", async () => {
    expect(await site.sourcesTowards(["192.0.2.3", "2001:db8::3", "203.0.113.1"])).toEqual(["192.0.2.2", "2001:db8::2"]);
  });
});
