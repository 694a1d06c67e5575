import { describe, expect, it } from "vitest";
import { ClusterConfigured } from "../../cluster/cluster/events.ts";
import { parseCloudSettings } from "../../config/cloud-settings.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { operator, readyCluster } from "../../testing/rules-bench.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { specOf } from "../../workloads/spec/testing/specs.ts";
import { WorkloadDeclared } from "../../workloads/workload/events.ts";
import { EntranceOpened } from "../ingress/events.ts";
import { defaultSettings } from "../ingress/settings.ts";
import { RoutingSet } from "../routing/events.ts";
import { defaultDrain } from "../routing/plan.ts";
import { balancerPorts, firewallPorts } from "./declared-ports.ts";
import { anywhere } from "./open-port.ts";

const usual = {
  cloud: { provider: "hetzner", region: "fsn1", instance_type: "cx33" },
  hetzner: { network: "7" },
  members: { agents: true, entrances: true },
  network: { mode: "enforcing", private_ports: true },
};
const ofCluster = ["22/tcp", "80/tcp", "443/tcp", "7400/tcp", "8400/tcp", "7401/udp"];

function portsAfter(changes: object, ...events: readonly DomainEvent[]) {
  const configuration = { ...usual, ...changes };
  const { world } = readyCluster(1);
  world.apply([ClusterConfigured.of("home", { configuration }), ...events], { actor: operator });
  const ports = firewallPorts(world, parseCloudSettings(configuration)!);
  const open = ports.map(({ port, through, protocol, sources }) => {
    const range = through === undefined ? port : `${port}-${through}`;
    return `${range}/${protocol}${sources === anywhere ? "" : ` from ${sources.join(" ")}`}`;
  });
  const essential = open.filter((_, index) => ports[index]?.isEssential);
  return { open, essential, added: open.filter((port) => !ofCluster.includes(port)), balanced: balancerPorts(world) };
}

const workloadWith = (...ports: Template["ports"]) => WorkloadDeclared.of("web", { spec: specOf({}, { ports }) });

describe("the firewall that Aether creates", () => {
  it("opens no private port of a workload", () => {
    const database = workloadWith(
      { name: "sql", protocol: "tcp" },
      { name: "admin", protocol: "tcp", host: 9000, private: true },
    );
    expect(portsAfter({}, database).open).toEqual(ofCluster);
  });

  it("opens published ports, and joins those that touch", () => {
    const published = workloadWith(
      { name: "web", protocol: "http", host: 8080 },
      { name: "api", protocol: "tcp", host: 8081 },
      { name: "media", protocol: "udp", host: 8082, through: 8090 },
    );
    expect(portsAfter({}, published).added).toEqual(["8080-8081/tcp", "8082-8090/udp"]);
  });

  it("marks the cluster's own ports as essential, and joins none with a workload's", () => {
    const { essential, added } = portsAfter({}, workloadWith({ name: "web", protocol: "tcp", host: 7401 }));
    expect(essential).toEqual(ofCluster);
    expect(added).toEqual(["7401/tcp"]);
  });

  it("opens the range for a public port that the node picks only where nodes guard the others", () => {
    const picked = workloadWith({ name: "web", protocol: "http", private: false });
    expect(portsAfter({}, picked).added).toEqual(["20000-31999/tcp"]);
    expect(portsAfter({ network: {} }, picked).added).toEqual([]);
  });

  it("lets no tenant open that range", () => {
    const spec = specOf({ tenant: "bank" }, { ports: [{ name: "web", protocol: "http", private: false }] });
    expect(portsAfter({}, WorkloadDeclared.of("web", { spec })).added).toEqual([]);
  });

  it("opens the ports of entrances and TCP routes, as does the load balancer", () => {
    const routing = {
      tenant: null,
      routes: [{ port: 5432 }],
      sides: [],
      rules: [],
      sticky: null,
      drain: defaultDrain,
      concurrency: 0,
    };
    const entrance = EntranceOpened.of("n1", { settings: { ...defaultSettings, httpsPort: 8443 } });
    const { added, balanced } = portsAfter({}, entrance, RoutingSet.of("db", { revision: 1, routing }));
    expect(added).toEqual(["8443/tcp", "5432/tcp"]);
    expect(balanced).toEqual([80, 5432, 8443]);
  });

  it("admits only admin_from to ssh and the API, also where a workload publishes a range around them", () => {
    const network = { ...usual.network, admin_from: ["203.0.113.9", "2001:db8::7/64"] };
    const from = "from 203.0.113.9/32 2001:db8::/64";
    const { open, essential } = portsAfter({ network }, workloadWith({ name: "ftp", protocol: "tcp", host: 20, through: 25 }));
    expect(essential).toEqual([`22/tcp ${from}`, `7400/tcp ${from}`, "80/tcp", "443/tcp", "8400/tcp", "7401/udp"]);
    expect(open.slice(essential.length)).toEqual(["20-21/tcp", "23-25/tcp"]);
    // These members call each other at public addresses.
    expect(portsAfter({ network, hetzner: {} }).open).toEqual([`22/tcp ${from}`, ...ofCluster.slice(1)]);
  });

  it("admits allow_from to private ports, in the notation that vendors take", () => {
    const { added } = portsAfter({ network: { ...usual.network, allow_from: ["203.0.113.9", "198.51.100.77/24"] } });
    expect(added).toContain("20000-31999/tcp from 203.0.113.9/32 198.51.100.0/24");
  });

  it("lets nodes reach each other's workloads where they have neither private addresses nor tunnels", () => {
    expect(portsAfter({ hetzner: {} }).added).toEqual([]);
    expect(portsAfter({ hetzner: {}, network: {} }).added).toEqual(["20000-31999/tcp", "20000-31999/udp"]);
  });
});
