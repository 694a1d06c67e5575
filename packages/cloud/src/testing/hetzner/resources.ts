/** The networks, firewalls, placement groups and load balancers that are made through the fake Hetzner's API, and the traffic that they let pass. */
import type { InboundRule, Traffic } from "../machines.ts";
import { balancerTypeJson, firewallJson, groupJson, networkJson, type FakeResource, type FakeRule } from "./catalogue.ts";
import { Refused } from "./orders.ts";
import { found, type FakeProject } from "./project.ts";
import type { FakeBalancer, FakeServer, FakeService } from "./rows.ts";

interface Account {
  readonly project: FakeProject;
  readonly servers: ReadonlyMap<number, FakeServer>;
  readonly balancers: Map<number, FakeBalancer>;
}
type Body = Readonly<Record<string, unknown>>;

function newResource(id: number, body: Body, others: Iterable<FakeResource>): Required<FakeResource> {
  const name = String(body["name"]);
  if ([...others].some((other) => other.name === name)) throw new Refused(409, "uniqueness_error", "name is already used");
  return { id, name, labels: (body["labels"] ?? {}) as Record<string, string> };
}

export function createNetwork({ project }: Account, id: number, body: Body): object {
  const zones = (body["subnets"] as readonly { readonly network_zone: string }[]).map((subnet) => subnet.network_zone);
  if (new Set(zones).size > 1) throw new Refused(422, "invalid_input", "all subnets must be in one network zone");
  const network = { ...newResource(id, body, project.networks), range: String(body["ip_range"]), zones, hasWayOut: false };
  project.networks.push(network);
  return { network: networkJson(network) };
}

export function listNetworks({ project, servers, balancers }: Account) {
  const usersOf = (id: number, all: Iterable<FakeServer | FakeBalancer>): readonly number[] =>
    [...all].filter(({ networks }) => networks.includes(id)).map((user) => user.id);
  return project.networks.map((network) => ({
    ...networkJson(network),
    servers: usersOf(network.id, servers.values()),
    load_balancers: usersOf(network.id, balancers.values()),
  }));
}

export function createGroup({ project }: Account, id: number, body: Body): object {
  const group = { ...newResource(id, body, project.groups), servers: [] };
  project.groups.push(group);
  return { placement_group: groupJson(group), action: null };
}

export const listGroups = ({ project, servers }: Account) =>
  project.groups.map((group) => {
    const made = [...servers.values()].filter(({ placementGroup }) => placementGroup === group.id).map(({ id }) => id);
    return groupJson({ ...group, servers: [...group.servers, ...made] });
  });

export function createFirewall({ project }: Account, id: number, body: Body): object {
  const firewall = { ...newResource(id, body, project.firewalls), ports: [], rules: body["rules"] as readonly FakeRule[] };
  project.firewalls.push(firewall);
  return { firewall: firewallJson(firewall), actions: [] };
}

export function createBalancer({ project, balancers }: Account, id: number, body: Body, address: string): FakeBalancer {
  if (!project.locations.includes(String(body["location"]))) throw new Refused(422, "invalid_input", "unknown location");
  const networks = body["network"] === undefined ? [] : [found(project.networks, Number(body["network"]), "network").id];
  const balancer = { ...newResource(id, body, balancers.values()), address, networks, targets: [], selector: null };
  balancers.set(id, balancer);
  return balancer;
}

export function changeServices(balancer: FakeBalancer, command: string, body: Body): void {
  const { services = [] } = balancer;
  const others = services.filter((service) => service.listen_port !== body["listen_port"]);
  const exists = others.length < services.length;
  if (command === "delete_service") {
    if (!exists) throw new Refused(404, "not_found", "no such service");
    balancer.services = others;
    return;
  }
  if (exists) throw new Refused(412, "source_port_already_used", "the source port is already in use");
  if (services.length >= balancerTypeJson([]).max_services)
    throw new Refused(403, "resource_limit_exceeded", "too many services");
  balancer.services = [...services, body as unknown as FakeService];
}

/** Hetzner refuses to delete a firewall that is in use, but not a network. */
export function deleteResource({ project, servers, balancers }: Account, id: number): void {
  if ([...servers.values()].some(({ firewalls }) => firewalls.includes(id)))
    throw new Refused(422, "resource_in_use", `firewall with ID ${id} is still in use`);
  if (balancers.delete(id)) return;
  const all: FakeResource[] =
    [project.networks, project.groups].find((kind) => kind.some((one) => one.id === id)) ?? project.firewalls;
  all.splice(all.indexOf(found(all, id, "resource")), 1);
}

export function listLeftovers({ project, servers, balancers }: Account): string[] {
  const names = (noun: string, all: Iterable<FakeResource>): readonly string[] =>
    [...all].filter(({ labels }) => labels !== undefined).map(({ name = "" }) => `${noun} ${name}`);
  return [
    ...names("server", servers.values()),
    ...names("load balancer", balancers.values()),
    ...names("firewall", project.firewalls),
    ...names("placement group", project.groups),
    ...names("network", project.networks),
  ];
}

export function deriveTraffic({ project, servers, balancers }: Account): Traffic {
  return {
    firewalls: new Map([...servers.values()].map((server) => [String(server.id), firewallsOf(project, server)])),
    balancedPorts: [...balancers.values()].flatMap(({ address = "", services = [], targets }) =>
      services.map((service) => ({
        address,
        port: service.listen_port,
        targets: targets.map(({ server }) => String(server.id)),
        targetPort: service.destination_port,
        keepsDestination: false,
      })),
    ),
  };
}

/** A server without a firewall is open. The rules of several add up, and none filters a private network. */
function firewallsOf(project: FakeProject, server: FakeServer): readonly (readonly InboundRule[])[] {
  if (server.firewalls.length === 0) return [];
  const inside = project.networks
    .filter(({ id }) => server.networks.includes(id))
    .map((network): InboundRule => ({ action: "allow", protocol: "any", sources: [networkJson(network).ip_range] }));
  const rules = server.firewalls.flatMap(
    (id): readonly FakeRule[] => firewallJson(found(project.firewalls, id, "firewall")).rules,
  );
  return [[...inside, ...rules.filter(({ direction }) => direction === "in").map(toInboundRule)]];
}

function toInboundRule({ protocol, port = "any", source_ips: sources = [] }: FakeRule): InboundRule {
  const [first = 0, last = first] = port.split("-").map(Number);
  return {
    action: "allow",
    protocol: protocol as InboundRule["protocol"],
    sources,
    ...(port !== "any" && { ports: [first, last] }),
  };
}
