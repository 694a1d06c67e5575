/** An address moves between two real routers. A namespace with open sockets stands in for the guest. */
import { groups } from "@aether/core/internal/network/policy/groups";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { has } from "../../workloads/runtime/vm/testing/guests.ts";
import type { NodeNetwork } from "../node-network.ts";
import type { Attachment } from "../plan.ts";
import { Programs } from "../programs.ts";
import { canMakeSite, lanAddresses, Site, type NodeName } from "../testing/site.ts";
import { AddressHandover, type HandoverOptions } from "./handover.ts";

const range = "10.112.0.0/12";
const guest = "10.112.1.10";
const peer = "10.112.1.11";
const remote = "10.112.2.11";
/** The lasting address of each. */
const lastingHosts = { [guest]: "240.0.0.4", [peer]: "240.0.0.5", [remote]: "240.0.0.6" };
const shop = [groups.application(null, "shop")];
const site = new Site();

function buildView(ofGuest: object) {
  const node = { keys: { direct: "direct", relayed: "relayed" }, endpoints: [] };
  const things = {
    "cluster/test": { privatePorts: true, allowFrom: [], network: { mode: "enforcing", range, port: 7401, blocked: [] } },
    "network-node/n1": { ...node, blocks: ["10.112.1.0"] },
    "network-node/n2": { ...node, blocks: ["10.112.2.0"] },
    [`network-address/${guest}`]: { groups: shop, ...ofGuest },
    [`network-address/${peer}`]: { placement: "peer.0.1", node: "n1", groups: shop },
    [`network-address/${remote}`]: { placement: "remote.0.1", node: "n2", groups: shop },
    "network-address/10.112.3.10": { placement: "peer.1.1", node: "n3", groups: shop },
    "network-address/10.112.4.10": { placement: "peer.2.1", node: "lost", groups: shop },
    "network-address/10.112.5.10": { placement: "other.0.1", node: "n5", groups: [groups.application(null, "other")] },
  };
  return { epoch: { generation: 1, index: 1 }, things };
}

const moving = buildView({ placement: "guest.0.1", node: "n1", movingTo: { node: "n2", index: 7 } });
const moved = buildView({ placement: "guest.0.2", node: "n2" });

const handoverOn = (node: NodeName, changes: Partial<HandoverOptions> = {}) =>
  new AddressHandover({
    node,
    address: guest,
    router: site.router(node),
    view: () => moving,
    probePeers: (names) => Promise.resolve(new Map(names.filter((name) => name !== "lost").map((name) => [name, 7]))),
    ...changes,
  });

const attachmentOf = (placement: string, node: NodeName): Attachment => ({
  placement,
  workload: placement,
  link: "veth",
  host: lanAddresses[node],
  internet: true,
  declaredPorts: [{ name: "main", protocol: "tcp" }],
  ports: { main: 9000 },
  published: {},
});

function environment() {
  const lasting = Object.entries(lastingHosts).map(([address, host]) => {
    const sides = [{ workload: "any", weight: 1, instances: [{ host: address, port: 9000 }] }];
    const forwards = [{ port: 5432, relayPort: 32_001, protocol: "tcp", isDirect: true, sides }] as const;
    return { host, callers: ["guest.0.1", "guest.0.2", "peer.0.1", "remote.0.1"], forwards, instances: [address] };
  });
  return { lasting, nodePorts: [], hostAddresses: [], publicPorts: [], resolvers: [] };
}

describe.skipIf(!canMakeSite || !has("conntrack"))("a live migration of a private address", () => {
  let source: NodeNetwork;
  let target: NodeNetwork;

  beforeAll(async () => {
    await site.open();
    source = site.startAgent("n1", environment);
    target = site.startAgent("n2", environment);
    await Promise.all([source.obey(moving), target.obey(moving)]);
    await site.joinRouters(range);
  });

  afterAll(async () => {
    await Promise.all([source.close(), target.close()]);
    for (const node of ["n1", "n2"] as const) await site.removeNetwork(node);
    site.close();
  });

  it("keeps connections with instances of both nodes, in both directions, also through lasting addresses", async () => {
    for (const placement of ["guest.0.1", "peer.0.1"]) await source.attach(attachmentOf(placement, "n1"), { kind: "veth" });
    const inGuest = site.instance("n1", "guest.0.1");
    const inPeer = site.instance("n1", "peer.0.1");
    await target.attach(attachmentOf("remote.0.1", "n2"), { kind: "veth" });
    const inRemote = site.instance("n2", "remote.0.1");
    await Promise.all([inGuest, inPeer, inRemote].map((place) => site.serve(place, [9000])));
    const calls = [
      [inGuest, peer],
      [inGuest, remote],
      [inPeer, guest],
      [inRemote, guest],
    ] as const;
    const held = await Promise.all(
      calls.flatMap(([from, to]) => [site.hold(from, to, 9000), site.hold(from, lastingHosts[to], 5432)]),
    );
    await handoverOn("n2").awaitPeers(["n1"], AbortSignal.timeout(5_000));

    await inGuest.ip(["link set eth0 down", "link set eth0 name paused"]);
    await handoverOn("n2").loadConnections(await handoverOn("n1").readConnections());
    await inGuest.ip(["address flush dev paused"]);
    // A real guest stands still until the commit, so it sends nothing that the target's router would refuse.
    await inGuest.run(["nft", "add table ip pause { chain out { type filter hook output priority 0; policy drop; }; }"]);
    const arriving = { ...attachmentOf("guest.0.2", "n2"), arrivesFrom: "guest.0.1" };
    await target.attach(arriving, { kind: "veth", ofPid: held[0]?.pid ?? 0 });
    await Promise.all([source.obey(moved), target.obey(moved)]);
    await inGuest.run(["nft", "delete table ip pause"]);
    await source.detach("guest.0.1");
    await handoverOn("n1", { view: () => moved }).untranslateConnections();

    // Both ends of each connection have had new bytes acknowledged.
    const places = [site.instance("n2", "guest.0.2"), inPeer, inRemote];
    const readAcknowledged = async (): Promise<readonly number[]> => {
      const lists = await Promise.all(places.map((place) => place.run(["ss", "-Htni", "state", "established"])));
      return [...lists.join("\n").matchAll(/bytes_acked:(\d+)/g)].map(([, bytes]) => Number(bytes));
    };
    const before = await readAcknowledged();
    const countFlowing = async () =>
      (await readAcknowledged()).filter((bytes, index) => bytes > (before[index] ?? 0) + 20).length;
    await expect.poll(countFlowing, { timeout: 15_000 }).toBe(2 * held.length);
    expect(held.filter(({ exitCode }) => exitCode !== null)).toEqual([]);
  });

  it("resets no connection whose ends send while its entry is being replaced", async () => {
    const held = await site.hold(site.instance("n2", "guest.0.2"), lastingHosts[remote], 5432);
    const slowRouter = new Programs(["sh", "-c", 'sleep 0.3; exec "$@"', "sh", ...site.router("n2").prefix]);
    const handover = handoverOn("n2", { router: slowRouter, view: () => moved });
    await handover.loadConnections(await handover.readConnections());
    expect(await site.router("n2").run(["nft", "list tables"])).toBe("table ip aether");
    expect(held.exitCode).toBeNull();
  });

  it("waits for the nodes that talk to the guest and answer its source, and names one whose view is stale", async () => {
    const peers = await handoverOn("n1").listPeers();
    expect(peers).toEqual(["n1", "n3"]);
    const probePeers = () => Promise.resolve(new Map(Object.entries({ n1: 7, n3: 6 })));
    const waiting = handoverOn("n2", { probePeers, peersMsMax: 0 }).awaitPeers(peers, AbortSignal.timeout(5_000));
    await expect(waiting).rejects.toThrow("the node n3 talks to the guest and has not heard of the migration");
  });
});
