/** One real router and its host in network namespaces, as the host's other programs and its neighbours meet them. */
import { existsSync, mkdirSync, rmdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { groups } from "@aether/core/internal/network/policy/groups";
import type { NetworkSettings } from "@aether/core/internal/network/protocol/view-key";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { NodeNetwork } from "../node-network.ts";
import type { Attachment } from "../plan.ts";
import type { HostEnvironment } from "../ports.ts";
import { Programs } from "../programs.ts";
import { canMakeSite, lanAddresses, Site } from "../testing/site.ts";

const node = lanAddresses.n1;
const agentAddress = "10.112.1.4";
/** `db` and `other` are processes, `web` has an interface, and the rest are containers on an engine's bridges. */
const instances = {
  db: { address: "10.112.1.10", groups: [groups.service(null, "db")] },
  other: { address: "10.112.1.11", groups: [] },
  legacy: { address: "10.112.1.12", groups: [] },
  cart: { address: "10.112.1.14", groups: [groups.application(null, "shop")] },
  till: { address: "10.112.1.15", groups: [groups.application(null, "shop")] },
  blog: { address: "10.112.1.16", groups: [] },
  web: { address: "10.112.1.13", groups: [groups.uses(null, "db")] },
  nightly: { address: "10.112.1.17", groups: [] },
  vpn: { address: "10.112.1.18", groups: [] },
  successor: { address: "10.112.1.19", groups: [] },
};
let environment: HostEnvironment = { lasting: [], nodePorts: [], hostAddresses: [node], publicPorts: [], resolvers: [] };

const site = new Site();
let agent: NodeNetwork;

const cgroupOf = (name: string): string =>
  `${existsSync("/sys/fs/cgroup/unified") ? "unified/" : ""}aether-host-test-${process.pid}-${name}`;
function asProcess(name: string): Programs {
  const joinCgroup = ["sh", "-c", `echo 0 >/sys/fs/cgroup/${cgroupOf(name)}/cgroup.procs && exec "$@"`, "sh"];
  return new Programs([...joinCgroup, ...site.host("n1").prefix]);
}

function obey(mode: NetworkSettings["mode"], allowFrom: readonly string[] = [], block = "10.112.1.0"): Promise<void> {
  const addresses = Object.entries(instances).map(([name, { address, groups: own }]) => [
    `network-address/${address}`,
    { placement: `${name}.0.1`, node: "n1", groups: own },
  ]);
  const things = {
    "cluster/test": { privatePorts: true, allowFrom, network: { mode, range: "10.112.0.0/12", port: 7401, blocked: [] } },
    "network-node/n1": { blocks: [block], endpoints: [] },
    ...(Object.fromEntries(addresses) as object),
  };
  return agent.obey({ epoch: { generation: 1, index: 1 }, things });
}

function attach(workload: keyof typeof instances, more: Partial<Attachment>): Promise<unknown> {
  const attachment: Attachment = {
    placement: `${workload}.0.1`,
    workload,
    link: "host",
    host: node,
    internet: true,
    declaredPorts: ["main", "open"].map((name) => ({ name, protocol: "tcp" })),
    ports: {},
    published: {},
    ...more,
  };
  return agent.attach(attachment, attachment.link === "veth" ? { kind: "veth" } : undefined);
}

async function expectCalls(place: Programs, outcomes: Record<string, unknown>, source?: string): Promise<void> {
  expect(await site.call(place, Object.keys(outcomes), source)).toEqual(outcomes);
}

/** Gives the node a further interface, with one host behind it at SUBNET.2. */
async function addNetwork(device: string, host: string, subnet: string): Promise<void> {
  const link = `link add name ${device} up type veth peer name eth0 netns ${host}`;
  await site.host("n1").ip([`netns add ${host}`, link, `address add ${subnet}.1/24 dev ${device}`]);
  await site.host(host).ip(["link set eth0 up", `address add ${subnet}.2/24 dev eth0`, `route add default via ${subnet}.1`]);
}

describe.skipIf(!canMakeSite)("the host of a router", () => {
  beforeAll(async () => {
    await site.open();
    for (const name of ["db", "other", "nightly"]) mkdirSync(`/sys/fs/cgroup/${cgroupOf(name)}`);
    await site.host("n1").setNet({ "ipv4/ip_forward": 0 });
    await addNetwork("podman0", "container", "10.89.0");
    await addNetwork("eth1", "storage", "198.51.100");
    await site.host("stranger").ip([`route add default via ${node}`]);
    agent = site.startAgent("n1", () => environment);
    await obey("enforcing");
    await Promise.all([
      attach("db", { identity: { cgroup: cgroupOf("db") }, ports: { main: 25_000, open: 8080 }, published: { open: 8080 } }),
      attach("other", { identity: { cgroup: cgroupOf("other") } }),
      attach("legacy", { identity: { source: "10.89.0.2" }, ports: { main: 26_000 } }),
      attach("web", { link: "veth", ports: { main: 5432 }, allowed: { main: 27_000 } }),
    ]);
    await Promise.all([
      site.serve(site.host("n1"), [25_000, 8080]),
      ...["container", "storage", "stranger"].map((name) => site.serve(site.host(name), [5432])),
      site.serve(site.instance("n1", "web.0.1"), [5432]),
    ]);
  });

  afterAll(async () => {
    await agent.close();
    await site.removeNetwork("n1");
    site.close();
    for (const name of ["db", "other", "nightly"]) rmdirSync(`/sys/fs/cgroup/${cgroupOf(name)}`);
  });

  it("keeps its programs and other tasks from the private port of a task without an interface, at any of its addresses", async () => {
    const closed = { [`tcp:${node}:25000`]: "refused", [`tcp:${agentAddress}:25000`]: "refused" };
    const ofProgram = {
      ...closed,
      "tcp:127.0.0.1:25000": "refused",
      "tcp:10.89.0.2:5432": "refused",
      [`tcp:${node}:8080`]: node,
    };
    await Promise.all([
      expectCalls(site.host("n1"), ofProgram, node),
      expectCalls(asProcess("other"), ofProgram),
      expectCalls(site.host("container"), { ...closed, [`tcp:${node}:8080`]: "10.89.0.2" }),
    ]);
  });

  it("admits there the task itself, the agent, and its users", async () => {
    await Promise.all([
      expectCalls(asProcess("db"), { "tcp:127.0.0.1:25000": "127.0.0.1", [`tcp:${node}:25000`]: node }),
      expectCalls(site.host("n1"), { [`tcp:${node}:25000`]: agentAddress }, agentAddress),
      expectCalls(site.instance("n1", "web.0.1"), {
        [`tcp:${instances.db.address}:25000`]: "10.112.1.1",
        [`tcp:${node}:8080`]: instances.web.address,
      }),
    ]);
  });

  it("admits all its programs there while the cluster only counts, and those of allow_from always", async () => {
    await obey("counting");
    await expectCalls(site.host("n1"), { [`tcp:${node}:25000`]: node });
    await obey("enforcing", ["127.0.0.1"]);
    await expectCalls(site.host("n1"), { "tcp:127.0.0.1:25000": "127.0.0.1", [`tcp:${node}:25000`]: "refused" });
  });

  it("admits none of its programs for a subnet of allow_from around the node", async () => {
    await obey("enforcing", [`${node.replace(/\d+$/, "0")}/24`]);
    await expectCalls(site.host("n1"), { [`tcp:${node}:25000`]: "refused", [`tcp:${node}:27000`]: "refused" });
    await obey("enforcing", [`${node}/32`]);
    await expectCalls(site.host("n1"), { [`tcp:${node}:25000`]: node });
  });

  it("leads the hosts of allow_from to an instance with an interface, and nobody else", async () => {
    const target = `tcp:${node}:27000`;
    await obey("enforcing", [lanAddresses.stranger, "10.0.0.0/8"]);
    await Promise.all([
      expectCalls(site.host("stranger"), { [target]: lanAddresses.stranger }),
      expectCalls(site.host("n2"), { [target]: "refused" }),
      expectCalls(asProcess("other"), { [target]: "refused" }),
      expectCalls(site.host("n1"), { [`tcp:${instances.web.address}:5432`]: "silent" }),
    ]);
    const held = await site.hold(site.host("stranger"), node, 27_000);
    await obey("enforcing");
    await expect.poll(() => held.exitCode).toBe(0);
  });

  it.each([0, 1])(
    "keeps containers on one bridge apart, but for those of one application (br_netfilter: %i)",
    async (isFiltered) => {
      const subnet = `10.89.${isFiltered + 1}`;
      const bridge = `bridge${isFiltered}`;
      const inside = (name: string): Programs => site.host(`${name}${isFiltered}`);
      await site.host("n1").ip([`link add name ${bridge} up type bridge`, `address add ${subnet}.1/24 dev ${bridge}`]);
      // Without that module no bridge is filtered.
      await site
        .host("n1")
        .setNet({ "bridge/bridge-nf-call-iptables": isFiltered })
        .catch(() => undefined);
      for (const [index, name] of (["cart", "till", "blog"] as const).entries()) {
        const namespace = `${name}${isFiltered}`;
        const link = `link add name ${namespace} up master ${bridge} type veth peer name eth0 netns ${namespace}`;
        await site.host("n1").ip([`netns add ${namespace}`, link]);
        await inside(name).ip([
          "link set eth0 addrgenmode none",
          "link set eth0 up",
          `address add ${subnet}.${index + 2}/24 dev eth0`,
          `address add fe80::${index + 2}/64 dev eth0 nodad`,
        ]);
        await attach(name, { identity: { source: `${subnet}.${index + 2}` } });
      }
      await site.serve(inside("cart"), [5432, "6:5433"]);
      const expectOverIpv6 = (seen: unknown) =>
        expectCalls(inside("blog"), { "tcp:fe80::2%eth0:5433": seen, "udp:fe80::2%eth0:5433": seen });
      const targets = [`tcp:${subnet}.2:5432`, `udp:${subnet}.2:5432`];
      const expectSeen = (name: string, seen: string) =>
        expectCalls(inside(name), Object.fromEntries(targets.map((to) => [to, seen])));
      await Promise.all([expectSeen("till", `${subnet}.3`), expectSeen("blog", "silent"), expectOverIpv6("silent")]);
      await obey("counting");
      await Promise.all([expectSeen("blog", `${subnet}.4`), expectOverIpv6(expect.stringContaining("fe80::4"))]);
      await obey("enforcing");
    },
  );

  it("keeps its counts of refusals through a restart of the agent, also those that no agent has read", async () => {
    const callOther = () => expectCalls(site.instance("n1", "web.0.1"), { [`tcp:${instances.other.address}:80`]: "refused" });
    await callOther();
    await agent.check();
    await agent.close();
    await callOther();
    agent = site.startAgent("n1", () => environment);
    await obey("enforcing");
    expect(agent.report()).toMatchObject({
      refusals: expect.arrayContaining([expect.objectContaining({ caller: "web", callee: "other", count: 2 })]),
    });
  });

  it("counts the call of a job that ends before the next check", async () => {
    const nodePort = { host: lanAddresses.stranger, protocol: "tcp", port: 5432, address: instances.db.address } as const;
    environment = { ...environment, nodePorts: [nodePort] };
    await obey("counting");
    await attach("nightly", { identity: { cgroup: cgroupOf("nightly") } });
    await expectCalls(asProcess("nightly"), { [`tcp:${nodePort.host}:5432`]: node });
    await agent.detach("nightly.0.1");
    await agent.check();
    expect(agent.report()).toMatchObject({
      refusals: expect.arrayContaining([expect.objectContaining({ caller: "nightly", callee: "db", wasAllowed: true })]),
    });
    environment = { ...environment, nodePorts: [] };
    await obey("enforcing");
  });

  it("ends a process's connection to the relay when it may no longer use that lasting address", async () => {
    const lasting = { host: "240.0.0.5", callers: ["other.0.1"], forwards: [], instances: [] };
    environment = { ...environment, lasting: [lasting] };
    await agent.update();
    await site.host("n1").ip([`route add local ${lasting.host} dev lo`]);
    const held = await site.hold(asProcess("other"), lasting.host, 8080);
    environment = { ...environment, lasting: [{ ...lasting, callers: [] }] };
    await agent.update();
    await expect.poll(() => held.exitCode).toBe(0);
  });

  it("leads a visitor who keeps sending datagrams from one port to the successor of an instance", async () => {
    const declaredPorts = [{ name: "main", protocol: "udp", host: 51_820 }] as const;
    for (const name of ["vpn", "successor"] as const) {
      await attach(name, { link: "veth", declaredPorts, ports: { main: 51_820 }, published: { main: 51_820 } });
      await site.serve(site.instance("n1", `${name}.0.1`), [51_820]);
      await expectCalls(site.host("stranger"), { [`udp:${node}:51820`]: lanAddresses.stranger }, "0.0.0.0:40000");
      await expectCalls(site.host("n1"), { [`udp:${node}:51820`]: node }, "0.0.0.0:40000");
      await agent.detach(`${name}.0.1`);
    }
  });

  it("takes over its router though a task's cgroup has gone while no agent ran", async () => {
    mkdirSync(`/sys/fs/cgroup/${cgroupOf("ended")}`);
    await attach("nightly", { identity: { cgroup: cgroupOf("ended") } });
    await agent.close();
    rmdirSync(`/sys/fs/cgroup/${cgroupOf("ended")}`);
    agent = site.startAgent("n1", () => environment);
    await obey("enforcing");
    expect(agent.report()).not.toHaveProperty("fault");
    expect(agent.report()).toMatchObject({ state: "ready" });
    await agent.detach("nightly.0.1");
  });

  it("keeps reporting its keys when a new agent's first update fails, since peers would else remove its tunnels", async () => {
    await agent.close();
    const brokenNft = join(site.folder, "nft");
    writeFileSync(brokenNft, "#!/bin/sh\necho out of memory >&2; exit 1\n", { mode: 0o755 });
    onTestFinished(async () => {
      rmSync(brokenNft);
      await agent.update();
    });
    agent = site.startAgent("n1", () => environment);
    await obey("enforcing");
    expect(agent.report()).toMatchObject({ state: "ready", keys: {}, fault: expect.stringContaining("out of memory") });
  });

  it.each([
    ["its own address", "address add 10.115.0.9/8 dev eth0", "10.115.0.9"],
    ["its gateway", "route add default via 10.120.0.1 dev eth0 onlink", "10.120.0.1"],
    ["a member", "link set eth0 up", "10.121.0.1"],
  ])("makes no router where that would cut it off from %s", async (_what, command, address) => {
    await site.host("n2").ip(["address flush dev eth0 to 10.0.0.0/8", "route flush exact default", command]);
    const other = site.startAgent("n2", () => environment);
    onTestFinished(() => other.close().then(() => site.removeNetwork("n2")));
    const network = { mode: "enforcing", range: "10.112.0.0/12", port: 7401, blocked: [] };
    const things = {
      "cluster/test": { privatePorts: true, allowFrom: [], network },
      "node/m1": { address: "10.121.0.1:7400", agentAddresses: [] },
      "network-node/n2": { blocks: ["10.112.2.0"], endpoints: [] },
    };
    await other.obey({ epoch: { generation: 1, index: 1 }, things });
    expect(other.report()).toEqual({ state: "unavailable", why: expect.stringContaining(`${address} lies in the range`) });
  });

  it("keeps none of its reserved addresses when a restored cluster gives it another block, which a peer may get", async () => {
    const listAll = (place: Programs) => place.run(["sh", "-c", "ip -4 address; ip route; ip rule"]);
    await obey("enforcing", [], "10.112.9.0");
    onTestFinished(() => obey("enforcing"));
    for (const place of [site.host("n1"), site.router("n1")]) expect(await listAll(place)).not.toMatch(/10\.112\.1\.[1-5]\b/);
    await expectCalls(site.host("n1"), { [`tcp:${instances.web.address}:5432`]: "10.112.9.4" }, "10.112.9.4");
  });

  it("leads a client that asks from one port to the DNS proxy, and back to the agent", async () => {
    const askWith = async (dnsProxyClients: readonly string[], outcome: string) => {
      environment = { ...environment, resolverPort: 10_053, dnsProxyClients };
      await agent.update();
      await expectCalls(site.instance("n1", "web.0.1"), { "udp:10.112.0.1:53": outcome }, "0.0.0.0:40000");
    };
    // Only the proxy's address has a server.
    await site.serve(site.host("n1"), ["10053@10.112.1.3"]);
    await askWith([], "refused");
    await askWith([instances.web.address], instances.web.address);
    await askWith([], "refused");
  });

  const toStorage = "tcp:198.51.100.2:5432";
  const listForwarding = () => site.host("n1").run(["sh", "-c", "grep -l 1 /proc/sys/net/ipv4/conf/*/forwarding || true"]);

  it("does not begin to route between its other interfaces", async () => {
    await Promise.all([
      expectCalls(site.host("stranger"), { [toStorage]: "silent" }),
      expectCalls(site.instance("n1", "web.0.1"), { [toStorage]: "198.51.100.1" }),
    ]);
  });

  it("forwards nothing once the router is removed", async () => {
    await agent.close();
    await site.removeNetwork("n1");
    expect(await listForwarding()).toBe("");
    expect(await site.host("n1").run(["nft", "list tables"])).not.toContain("aether");
  });

  it("routes for an engine that turns forwarding on later, at once, and also after the router is removed", async () => {
    agent = site.startAgent("n1", () => environment);
    await obey("enforcing");
    await site.host("n1").setNet({ "ipv4/ip_forward": 1 });
    await addNetwork("docker0", "late", "172.17.0");
    await expectCalls(site.host("late"), { [toStorage]: "172.17.0.2" });
    await agent.check();
    await expectCalls(site.host("stranger"), { [toStorage]: lanAddresses.stranger });
    await agent.close();
    await site.removeNetwork("n1");
    await expectCalls(site.host("stranger"), { [toStorage]: lanAddresses.stranger });
  });
});
