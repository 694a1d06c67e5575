/** Real routers and rules in network namespaces, tried from inside the instances, from the host and by a stranger. */
import { existsSync, mkdirSync, rmdirSync } from "node:fs";
import { groups } from "@aether/core/internal/network/policy/groups";
import type { NetworkSettings } from "@aether/core/internal/network/protocol/view-key";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { NodeNetwork } from "./node-network.ts";
import type { Attachment } from "./plan.ts";
import type { HostEnvironment, NetworkPlan } from "./ports.ts";
import { Programs } from "./programs.ts";
import { canMakeSite, hasIptables, lanAddresses, Site, type NodeName } from "./testing/site.ts";
import { findReceiver, mayLeave } from "./testing/packet-model.ts";

const range = "10.112.0.0/12";
/** The stranger stands in for a metadata server at this second address. */
const mockMetadata = "192.0.2.77";
const shop = groups.application(null, "shop");
const dbAddress = "240.0.0.5";

/** Each has the declared port 5432, and also answers at 9000. `legacy` and `script` live in the host's network. */
const instances = {
  web: { node: "n1", address: "10.112.1.10", groups: [shop, groups.routed] },
  report: { node: "n1", address: "10.112.1.11", groups: [groups.uses(null, "db")] },
  intruder: { node: "n1", address: "10.112.1.12", groups: [groups.application("other", "shop")] },
  legacy: { node: "n1", address: "10.112.1.13", groups: [shop] },
  script: { node: "n1", address: "10.112.1.14", groups: [groups.uses(null, "db")] },
  db: { node: "n2", address: "10.112.2.10", groups: [shop, groups.service(null, "db")] },
  audit: { node: "n2", address: "10.112.2.11", groups: [groups.uses(null, "db")] },
} as const;
type Name = keyof typeof instances;
const { web, report, legacy, script, db, audit } = instances;

const site = new Site();
const agents = new Map<NodeName, NodeNetwork>();
const agentOf = (node: NodeName): NodeNetwork => agents.get(node) as NodeNetwork;
const placementOf = (name: Name): string => `${name}.0.1`;
const inside = (name: Name): Programs =>
  name === "legacy" ? site.host("container") : site.instance(instances[name].node, placementOf(name));

function buildView(mode: NetworkSettings["mode"], changed: Partial<Record<Name, { groups: readonly string[] }>> = {}) {
  const keys = { direct: "direct", relayed: "relayed" };
  const addresses = Object.entries(instances).map(([name, { address, ...rest }]) => [
    `network-address/${address}`,
    { placement: placementOf(name as Name), routedPorts: ["main"], ...rest, ...changed[name as Name] },
  ]);
  const things = {
    "cluster/test": {
      privatePorts: true,
      allowFrom: [],
      network: { mode, range, port: 7401, blocked: [mockMetadata, "169.254.0.0/16"] },
    },
    "network-node/n1": { blocks: ["10.112.1.0"], keys, endpoints: [] },
    "network-node/n2": { blocks: ["10.112.2.0"], keys, endpoints: [], isEntrance: true },
    ...(Object.fromEntries(addresses) as object),
  };
  return { epoch: { generation: 1, index: 1 }, things };
}

function environmentOf(node: NodeName): HostEnvironment {
  const sides = [{ workload: "db", weight: 1, instances: [{ host: db.address, port: 5432 }] }];
  const forwards = [{ port: 5432, relayPort: 32_001, protocol: "tcp", isDirect: true, sides }] as const;
  const callers = (["web", "report", "audit", "db"] as const).map(placementOf);
  return {
    lasting: [{ host: dbAddress, callers, forwards, instances: [db.address] }],
    nodePorts: [
      { host: lanAddresses.n2, protocol: "tcp", port: 5432, address: db.address },
      { host: lanAddresses.n2, protocol: "tcp", port: 9000, address: audit.address },
    ],
    hostAddresses: [lanAddresses[node]],
    publicPorts: [],
    resolvers: [],
  };
}

function attach(name: Name, more: Partial<Attachment> = {}): Promise<unknown> {
  const { node } = instances[name];
  const attachment: Attachment = {
    placement: placementOf(name),
    workload: name,
    link: "veth",
    host: lanAddresses[node],
    internet: true,
    declaredPorts: [{ name: "main", protocol: "tcp", service: 5432 }],
    ports: { main: 5432 },
    published: {},
    ...more,
  };
  return agentOf(node).attach(attachment, attachment.link === "veth" ? { kind: "veth" } : undefined);
}

const obey = (view: ReturnType<typeof buildView>) => Promise.all([...agents.values()].map((agent) => agent.obey(view)));

async function expectCalls(place: Programs, outcomes: Record<string, string>, source?: string): Promise<void> {
  expect(await site.call(place, Object.keys(outcomes), source)).toEqual(outcomes);
}

async function listRefusals(node: NodeName): Promise<readonly string[]> {
  await agentOf(node).check();
  const receipt = agentOf(node).report();
  if (receipt?.state !== "ready") throw new Error(JSON.stringify(receipt));
  return receipt.refusals.map(
    ({ caller, callee, port, reason, wasAllowed }) => `${caller} ${callee}:${port} ${reason}${wasAllowed ? " allowed" : ""}`,
  );
}

describe.skipIf(!canMakeSite)("the private network of two nodes", () => {
  beforeAll(async () => {
    await site.open();
    await site.host("stranger").ip([`address add ${mockMetadata}/24 dev eth0`, `route add ${range} via ${lanAddresses.n2}`]);
    await site
      .host("n1")
      .ip([
        "netns add container",
        "link add name podman0 up type veth peer name eth0 netns container",
        "address add 10.89.0.1/24 dev podman0",
      ]);
    // An engine does this when it makes its bridge.
    await site.host("n1").setNet({ "ipv4/ip_forward": 1 });
    await inside("legacy").ip(["link set eth0 up", "address add 10.89.0.2/24 dev eth0", "route add default via 10.89.0.1"]);
    await site
      .host("n1")
      .run([
        "nft",
        "add table ip engine { chain out { type nat hook postrouting priority 100; ip saddr 10.89.0.0/24 masquerade; }; }",
      ]);
    for (const node of ["n1", "n2"] as const)
      agents.set(
        node,
        site.startAgent(node, () => environmentOf(node)),
      );
    await obey(buildView("enforcing"));
    await Promise.all([
      attach("web", { published: { main: 8080 } }),
      attach("report", { internet: false }),
      ...(["intruder", "db", "audit"] as const).map((name) => attach(name)),
      attach("legacy", { link: "host", identity: { source: "10.89.0.2" }, ports: { main: 25_000 } }),
    ]);
    await site.joinRouters(range);
    await Promise.all([
      ...[inside("web"), inside("db"), site.host("n2"), site.host("stranger")].map((place) => site.serve(place, [5432, 9000])),
      site.serve(site.host("n1"), [25_000, 9000, 53]),
    ]);
  });

  afterAll(async () => {
    for (const [node, agent] of agents) await agent.close().then(() => site.removeNetwork(node));
    site.close();
  });

  it("makes an interface on trial, and leaves nothing of it", async () => {
    const listNamespaces = () => site.host("n1").list("netns", "list");
    const before = await listNamespaces();
    await agentOf("n1").tryInterface();
    expect(await listNamespaces()).toEqual(before);
  });

  it("lets an application reach its own instances at any port, also by a lasting address", () =>
    expectCalls(inside("web"), {
      [`tcp:${db.address}:5432`]: web.address,
      [`tcp:${db.address}:9000`]: web.address,
      [`udp:${db.address}:9000`]: web.address,
      [`tcp:${dbAddress}:5432`]: web.address,
      [`tcp:${dbAddress}:9000`]: web.address,
      "tcp:10.112.0.1:53": web.address,
    }));

  it.each(["report", "audit"] as const)(
    "lets the user %s reach a service at its declared ports, and nothing else of its application",
    (name) =>
      expectCalls(inside(name), {
        [`tcp:${db.address}:5432`]: instances[name].address,
        [`tcp:${dbAddress}:5432`]: instances[name].address,
        [`tcp:${db.address}:9000`]: "refused",
        [`tcp:${dbAddress}:9000`]: "refused",
        [`tcp:${web.address}:5432`]: "refused",
      }),
  );

  it("tries a connection with a caller's rights, and only within the range", async () => {
    const attempt = (name: Name, port: number, address: string = db.address) =>
      agentOf("n1").tryConnection({ from: { placement: placementOf(name) }, address, port });
    expect(await attempt("web", 9000)).toMatchObject({ outcome: "connected", isFromNode: false });
    expect(await attempt("report", 9000)).toMatchObject({ outcome: "refused" });
    expect(await attempt("legacy", 5432)).toMatchObject({ outcome: "connected", isFromNode: true });
    const ofEntrance = await agentOf("n2").tryConnection({ from: "entrance", address: web.address, port: 5432 });
    expect(ofEntrance.outcome).toBe("connected");
    await expect(attempt("web", 9000, lanAddresses.stranger)).rejects.toThrow("is not in the private network");
  });

  it("lets an instance reach itself by its service's address", () =>
    expectCalls(inside("db"), { [`tcp:${dbAddress}:5432`]: "10.112.0.1" }));

  it("refuses another tenant's application of the same name, and counts that", async () => {
    await expectCalls(inside("intruder"), {
      [`tcp:${db.address}:5432`]: "refused",
      [`tcp:${dbAddress}:5432`]: "refused",
      [`tcp:${web.address}:9000`]: "refused",
    });
    expect(await listRefusals("n1")).toEqual(expect.arrayContaining(["intruder db:5432 not-used", "intruder web:9000 not-used"]));
    expect(await listRefusals("n2")).toContain("report db:9000 port-not-declared");
  });

  it("agrees with the simulator's model for every caller", async () => {
    const planOf = (node: NodeName) => agentOf(node).plan as NetworkPlan;
    const callers = [
      ...(["web", "report", "intruder", "db", "audit"] as const).map((name) => ({ ...instances[name], place: inside(name) })),
      { node: "n2", address: planOf("n2").own.entrance, place: site.host("n2") } as const,
    ];
    const targets = [web, db].flatMap((callee) => [5432, 9000].map((port) => ({ ...callee, port })));
    const compare = async ({ node, address: from, place }: (typeof callers)[number]): Promise<void> => {
      const outcomes = await site.call(
        place,
        targets.map(({ address, port }) => `tcp:${address}:${port}`),
        from,
      );
      const modelled = targets.map(({ node: calleeNode, address: to, port }) => {
        const packet = { from, to, port };
        return mayLeave(planOf(node), packet) && findReceiver(planOf(calleeNode), packet) !== undefined;
      });
      expect([from, Object.values(outcomes).map((seen) => seen === from)]).toEqual([from, modelled]);
    };
    await Promise.all(callers.map(compare));
  });

  it("drops what an instance sends from another's address", async () => {
    await inside("intruder").ip([`address add ${web.address}/32 dev eth0`]);
    await expectCalls(inside("intruder"), { [`udp:${db.address}:9000`]: "silent" }, web.address);
    expect(await site.router("n1").run(["nft", "list chain ip aether sources"])).toMatch(/missing counter packets [1-9]/);
    await inside("intruder").ip([`address delete ${web.address}/32 dev eth0`]);
  });

  it("spares the metadata service for an instance that asks for it, and no other blocked address", async () => {
    // The stand-in is the stranger, in a namespace of this test.
    await site.host("stranger").ip(["address add 169.254.169.254/32 dev eth0"]);
    await site.host("n1").ip(["route add 169.254.169.254 dev eth0"]);
    const attachLegacy = (more: Partial<Attachment>) =>
      attach("legacy", { link: "host", identity: { source: "10.89.0.2" }, ports: { main: 25_000 }, ...more });
    await Promise.all([attach("web", { published: { main: 8080 }, cloudMetadata: true }), attachLegacy({ cloudMetadata: true })]);
    for (const name of ["web", "legacy"] as const)
      await expectCalls(inside(name), { "tcp:169.254.169.254:9000": lanAddresses.n1, [`tcp:${mockMetadata}:9000`]: "refused" });
    await expectCalls(inside("intruder"), { "tcp:169.254.169.254:9000": "refused" });
    await Promise.all([attach("web", { published: { main: 8080 } }), attachLegacy({})]);
    await expectCalls(inside("web"), { "tcp:169.254.169.254:9000": "refused" });
  });

  it("lets an instance out, but not to a blocked address or the node's own services", async () => {
    await expectCalls(inside("web"), {
      [`tcp:${lanAddresses.stranger}:9000`]: lanAddresses.n1,
      [`tcp:${mockMetadata}:9000`]: "refused",
      [`tcp:${lanAddresses.n1}:9000`]: "refused",
      "tcp:10.112.1.4:9000": "refused",
      "tcp:10.89.0.1:9000": "refused",
      [`tcp:${lanAddresses.n2}:9000`]: "refused",
    });
    await expectCalls(inside("report"), { [`tcp:${lanAddresses.stranger}:9000`]: "refused" });
  });

  it("gives a stranger the published port alone, though it routes the range through a node", async () => {
    await expectCalls(site.host("stranger"), {
      [`tcp:${lanAddresses.n1}:8080`]: lanAddresses.stranger,
      [`tcp:${db.address}:5432`]: "silent",
    });
    await expectCalls(inside("intruder"), { [`tcp:${lanAddresses.n1}:8080`]: "10.112.0.2" });
  });

  it("admits an entrance at routed ports, an agent at its own instances, and no other program of a host", async () => {
    const entrance = "10.112.2.3";
    const agent = "10.112.2.4";
    const asNobody = new Programs([
      ...site.host("n2").prefix,
      "setpriv",
      "--reuid=65534",
      "--inh-caps=+dac_read_search",
      "--ambient-caps=+dac_read_search",
    ]);
    await Promise.all([
      expectCalls(
        site.host("n2"),
        { [`tcp:${web.address}:5432`]: entrance, [`tcp:${web.address}:9000`]: "refused", [`tcp:${db.address}:5432`]: "silent" },
        entrance,
      ),
      expectCalls(site.host("n2"), { [`tcp:${db.address}:9000`]: agent }, agent),
      expectCalls(site.host("n2"), { [`tcp:${db.address}:5432`]: "silent" }),
      expectCalls(asNobody, { [`tcp:${db.address}:5432`]: "refused" }, agent),
    ]);
  });

  it("gives a container in the host's network its address, in both directions", async () => {
    await expectCalls(inside("legacy"), {
      [`tcp:${db.address}:9000`]: legacy.address,
      [`tcp:${lanAddresses.n2}:5432`]: legacy.address,
      [`tcp:${lanAddresses.n2}:9000`]: "refused",
      [`tcp:${mockMetadata}:9000`]: "refused",
      [`tcp:${lanAddresses.stranger}:9000`]: lanAddresses.n1,
    });
    await expectCalls(inside("db"), {
      [`tcp:${legacy.address}:5432`]: "10.112.1.1",
      [`tcp:${legacy.address}:25000`]: "10.112.1.1",
      [`tcp:${legacy.address}:9000`]: "refused",
    });
  });

  it("knows a process of the host by its cgroup", async () => {
    const cgroup = `${existsSync("/sys/fs/cgroup/unified") ? "unified/" : ""}aether-network-test-${process.pid}`;
    mkdirSync(`/sys/fs/cgroup/${cgroup}`);
    try {
      await attach("script", { link: "host", identity: { cgroup }, declaredPorts: [] });
      const joinCgroup = ["sh", "-c", `echo 0 >/sys/fs/cgroup/${cgroup}/cgroup.procs && exec "$@"`, "sh"];
      await expectCalls(new Programs([...joinCgroup, ...site.host("n1").prefix]), { [`tcp:${db.address}:5432`]: script.address });
    } finally {
      await agentOf("n1").detach(placementOf("script"));
      rmdirSync(`/sys/fs/cgroup/${cgroup}`);
    }
  });

  it("gives a scraper the metrics port alone, also at the callee's node", async () => {
    const declaredPorts = [
      { name: "main", protocol: "tcp", service: 5432 },
      { name: "stats", protocol: "http", metrics: "/metrics" },
    ] as const;
    await attach("db", { declaredPorts, ports: { main: 5432, stats: 9000 } });
    await obey(buildView("enforcing", { legacy: { groups: [groups.scrapers(null)] }, db: { groups: [groups.metrics(null)] } }));
    try {
      await expectCalls(inside("legacy"), {
        [`tcp:${db.address}:9000`]: legacy.address,
        [`tcp:${db.address}:5432`]: "refused",
        [`tcp:${lanAddresses.n2}:5432`]: "refused",
      });
    } finally {
      await attach("db");
      await obey(buildView("enforcing"));
    }
  });

  it("only counts an undeclared call to a node's port while the mode is counting", async () => {
    await obey(buildView("counting"));
    await expectCalls(inside("legacy"), { [`tcp:${lanAddresses.n2}:9000`]: lanAddresses.n1 });
    expect(await listRefusals("n1")).toContain("legacy audit:9000 not-used allowed");
    await obey(buildView("enforcing"));
  });

  it.each(["n1", "n2"] as const)(
    "ends an open connection when only %s has learned that the access is withdrawn",
    async (node) => {
      const held = await site.hold(inside("report"), db.address, 5432);
      await agentOf(node).obey(buildView("enforcing", { report: { groups: [] } }));
      await expect.poll(() => held.exitCode).toBe(0);
      await obey(buildView("enforcing"));
      await expectCalls(inside("report"), { [`tcp:${db.address}:5432`]: report.address });
    },
  );

  it("keeps a connection through a restart of the agent and a flush of the host's firewall", async () => {
    const held = await site.hold(inside("web"), db.address, 5432);
    await agentOf("n1").close();
    await site.host("n1").run(["nft", "flush ruleset"]);
    const published = `tcp:${lanAddresses.n1}:8080`;
    await expect.poll(() => site.call(site.host("stranger"), [published])).toEqual({ [published]: lanAddresses.stranger });
    agents.set(
      "n1",
      site.startAgent("n1", () => environmentOf("n1")),
    );
    await obey(buildView("enforcing"));
    await attach("web", { published: { main: 8080 } });
    await expectCalls(inside("report"), { [`tcp:${db.address}:5432`]: report.address, [`tcp:${web.address}:5432`]: "refused" });
    expect(held.exitCode).toBeNull();
  });

  it.skipIf(!hasIptables)("gets through a firewall that denies by default, as ufw and Docker do", async () => {
    const published = `tcp:${lanAddresses.n1}:8080`;
    await site.host("n1").run(["sh", "-ec", "iptables -P INPUT DROP; iptables -P FORWARD DROP"]);
    await agentOf("n1").check();
    await expectCalls(site.host("stranger"), { [published]: lanAddresses.stranger });
    await expectCalls(inside("web"), {
      [`tcp:${lanAddresses.stranger}:9000`]: lanAddresses.n1,
      "tcp:10.112.0.1:53": web.address,
    });
    await agentOf("n1").check();
    expect((await site.host("n1").run(["iptables", "-S"])).match(/aether-network/g)).toHaveLength(4);
  });

  it("mends lost forwarding, routes and iptables rules at the next check", async () => {
    const host = site.host("n1");
    const forwarding = "/proc/sys/net/ipv4/conf/aether0/forwarding";
    const read = () => host.run(["sh", "-c", `cat ${forwarding}; ip route; iptables -S | sort`]);
    const intact = await read();
    const losses = [hasIptables ? "iptables -F" : [], `echo 0 >${forwarding}`, "ip route flush dev aether0"];
    await agentOf("n1").check();
    for (const loss of losses.flat()) {
      await host.run(["sh", "-ec", loss]);
      await agentOf("n1").check();
      expect(await read(), loss).toBe(intact);
    }
  });

  it("makes no router on a host whose own network lies in the range", async () => {
    const agent = site.startAgent("stranger", () => environmentOf("n1"));
    const view = buildView("enforcing");
    await agent.obey({ ...view, things: { ...view.things, "network-node/stranger": { blocks: ["10.112.3.0"], endpoints: [] } } });
    expect(agent.report()).toEqual({ state: "unavailable", why: expect.stringContaining(`its route to ${range} overlaps`) });
  });

  it("leaves no interface, rule, route or namespace behind", async () => {
    await agentOf("n2").close();
    await site.removeNetwork("n2");
    const left = await site.host("n2").run(["sh", "-c", "ip link; ip rule; ip route; nft list ruleset"]);
    expect(left).not.toMatch(/aether|10\.112\.|7401/);
    await expect(site.router("n2").run(["true"])).rejects.toThrow("nsenter");
    await expect(inside("db").run(["true"])).rejects.toThrow("nsenter");
  });
});
