/** A real router beside real firewalls that deny by default. The stories of each firewall build on each other. */
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { NodeNetwork } from "../node-network.ts";
import { networkFolder } from "../router/names.ts";
import { hasFirewalld, RealFirewalld } from "../testing/real-firewalld.ts";
import { canMakeSite, hasIptables, iptablesScript, lanAddresses, Site } from "../testing/site.ts";

const web = "10.112.1.10";
const things = {
  "cluster/test": {
    privatePorts: true,
    allowFrom: [],
    network: { mode: "enforcing", range: "10.112.0.0/12", port: 7401, blocked: [] },
  },
  "network-node/n1": { blocks: ["10.112.1.0"], keys: { direct: "direct", relayed: "relayed" }, endpoints: [] },
  [`network-address/${web}`]: { placement: "web.0.1", node: "n1", groups: [] },
};
const environment = { lasting: [], nodePorts: [], hostAddresses: [lanAddresses.n1], publicPorts: [], resolvers: [] };

/** One node, whose instance `web` publishes the port 8080. An echo server stands in for WireGuard and for the resolver. */
class GuardedNode {
  readonly site = new Site();
  agent!: NodeNetwork;

  sh = (script: string): Promise<string> => this.site.host("n1").run(["sh", "-ec", script]);

  async open(): Promise<void> {
    const { site } = this;
    await site.open();
    await Promise.all([site.serve(site.host("n1"), [53, 7401, 9000]), site.serve(site.host("stranger"), [9000])]);
  }

  async startAgent(): Promise<void> {
    const { site } = this;
    this.agent = site.startAgent("n1", () => environment);
    await this.agent.obey({ epoch: { generation: 1, index: 1 }, things });
    const ports = { declaredPorts: [{ name: "main", protocol: "tcp" }], ports: { main: 80 }, published: { main: 8080 } } as const;
    const attachment = { placement: "web.0.1", workload: "web", link: "veth", host: lanAddresses.n1, internet: true } as const;
    await this.agent.attach({ ...attachment, ...ports }, { kind: "veth" });
    await site.serve(site.instance("n1", "web.0.1"), [80]);
  }

  async expectOnlyOwnWaysOpen(): Promise<void> {
    const { site } = this;
    const { n1, stranger } = lanAddresses;
    const inward = { [`udp:${n1}:7401`]: stranger, [`tcp:${n1}:8080`]: stranger, [`tcp:${n1}:9000`]: "silent" };
    const outward = { [`tcp:${stranger}:9000`]: n1, "tcp:10.112.0.1:53": web };
    const outcomes = await Promise.all([
      site.call(site.host("stranger"), Object.keys(inward)),
      site.call(site.instance("n1", "web.0.1"), Object.keys(outward)),
    ]);
    expect(outcomes).toEqual([inward, outward]);
  }

  async removeNetwork(): Promise<void> {
    await this.agent.close();
    await this.site.removeNetwork("n1");
  }
}

describe.skipIf(!canMakeSite || !hasFirewalld)("beside firewalld", { timeout: 120_000 }, () => {
  const node = new GuardedNode();
  const listZones = () => node.sh("firewall-cmd --list-all-zones; firewall-cmd --permanent --list-all-zones");
  let firewalld: RealFirewalld;
  let ofOperator = "";

  beforeAll(async () => {
    await node.open();
    firewalld = new RealFirewalld(node.site.folder, node.site.host("n1"));
    // The node's interface is not in the default zone, and the operator has opened the tunnels' port in that one.
    await node.sh("firewall-offline-cmd --zone=drop --add-interface=eth0; firewall-offline-cmd --add-port=7401/udp");
    await firewalld.start();
    ofOperator = await listZones();
  }, 120_000);

  afterAll(async () => {
    await node.removeNetwork().finally(() => firewalld.close());
    node.site.close();
  }, 60_000);

  it("opens the tunnels' port and the router's link, and nothing else", async () => {
    await node.startAgent();
    await node.expectOnlyOwnWaysOpen();
  });

  it("keeps them, and an open connection, through a reload and a restart without an agent's help", async () => {
    const held = await node.site.hold(node.site.instance("n1", "web.0.1"), lanAddresses.stranger, 9000);
    await node.sh("firewall-cmd --reload");
    await node.expectOnlyOwnWaysOpen();
    await firewalld.stop();
    await firewalld.start();
    await node.expectOnlyOwnWaysOpen();
    expect(held.exitCode).toBeNull();
  });

  it("removes its own entries, and leaves the port that the operator has opened", async () => {
    await node.removeNetwork();
    expect(await listZones()).toBe(ofOperator);
    expect(await node.sh("ip link; ip rule; ip route; nft list ruleset")).not.toMatch(/aether|10\.112\./);
  });

  it("opens a firewalld that starts after the agent, within a minute", async () => {
    await firewalld.stop();
    await node.startAgent();
    await firewalld.start();
    for (let seconds = 0; seconds < 60; seconds += 5) await node.agent.check();
    await node.expectOnlyOwnWaysOpen();
  });

  it("removes its entries also after a boot, and while firewalld is stopped", async () => {
    await firewalld.stop();
    await node.agent.close();
    // A boot takes the run folder.
    const { path } = networkFolder(join(node.site.folder, "n1"));
    renameSync(path, `${path}-before`);
    await node.site.removeNetwork("n1").finally(() => renameSync(`${path}-before`, path));
    await firewalld.start();
    expect(await listZones()).toBe(ofOperator);
  });
});

describe.skipIf(!canMakeSite || !hasIptables)("beside iptables-legacy", { timeout: 60_000 }, () => {
  const node = new GuardedNode();

  beforeAll(async () => {
    await node.open();
    for (const program of ["iptables", "ip6tables"])
      writeFileSync(join(node.site.folder, program), iptablesScript("legacy", program), { mode: 0o755 });
  });
  afterAll(() => node.removeNetwork().finally(() => node.site.close()));

  it("gets through, adds its rules once, restores them after a flush, and removes them", async () => {
    const listRules = () => node.sh("iptables -S; ip6tables -S");
    const deny = `for chain in INPUT FORWARD; do
      iptables -P $chain DROP; iptables -A $chain -m conntrack --ctstate ESTABLISHED -j ACCEPT; done`;
    await node.sh(deny);
    const ofOperator = await listRules();
    await node.startAgent();
    await node.sh(`iptables -F; ${deny}`);
    for (const _ of ["restores", "changes nothing"]) await node.agent.check();
    await node.expectOnlyOwnWaysOpen();
    expect((await listRules()).match(/aether-network/g)).toHaveLength(5);
    await node.removeNetwork();
    expect(await listRules()).toBe(ofOperator);
  });
});
