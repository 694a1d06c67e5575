/**
 * The network, firewall, placement group and load balancer that Aether makes at Hetzner. A firewall's rule cannot name a group of servers, but
 * firewalls do not filter private networks. So the network is what lets the servers, and the load balancer, reach each other.
 */
import * as Schema from "effect/Schema";
import { asEffect } from "../contract/failure.ts";
import type { CloudResource, Infrastructure, OpenPort, ResourceKind, ResourceRequest } from "../contract/infrastructure.ts";
import { labelFault } from "../contract/labels.ts";
import { portRange } from "../contract/owned-resources.ts";
import { pollUntil } from "../contract/polling.ts";
import { distinct } from "../contract/preflight.ts";
import { chooseVendorRange } from "../contract/range-check.ts";
import { jsonReader } from "../http/json.ts";
import { balancerType, makeCatalogue } from "./catalogue.ts";
import { Collection, labelledFields, type Labelled } from "./collection.ts";
import type { ComputeParts } from "./compute.ts";
import { fault } from "./failure.ts";
import { pageReader } from "./pages.ts";
import { choosePorts, isEssential, noRoomFor, openWhatFits } from "../contract/port-quota.ts";

export interface InfrastructureParts extends ComputeParts {
  /** Where the cluster's servers may be. The load balancer stands in the first. */
  readonly locations: readonly string[];
  /** The range of Aether's private network. */
  readonly range: string | undefined;
}

const Text = Schema.optional(Schema.NullOr(Schema.String));
const Ids = Schema.Array(Schema.Int);
const NetworkShape = Schema.Struct({ ...labelledFields, servers: Ids, load_balancers: Schema.optional(Ids) });
const GroupShape = Schema.Struct({ ...labelledFields, servers: Ids });
const RuleShape = Schema.Struct({
  direction: Text,
  protocol: Text,
  port: Text,
  source_ips: Schema.optional(Schema.Array(Schema.String)),
});
const FirewallShape = Schema.Struct({ ...labelledFields, rules: Schema.optional(Schema.Array(RuleShape)) });
const BalancerShape = Schema.Struct({
  ...labelledFields,
  public_net: Schema.Struct({ ipv4: Schema.Struct({ ip: Schema.NullOr(Schema.String) }) }),
  services: Schema.Array(Schema.Struct({ listen_port: Schema.Int })),
});

const networkPage = pageReader(jsonReader(Schema.Struct({ networks: Schema.Array(NetworkShape) })), (body) => body.networks);
const firewallPage = pageReader(jsonReader(Schema.Struct({ firewalls: Schema.Array(FirewallShape) })), (body) => body.firewalls);
const groupPage = pageReader(
  jsonReader(Schema.Struct({ placement_groups: Schema.Array(GroupShape) })),
  (body) => body.placement_groups,
);
const balancerPage = pageReader(
  jsonReader(Schema.Struct({ load_balancers: Schema.Array(BalancerShape) })),
  (body) => body.load_balancers,
);

const collectionsOf = (parts: ComputeParts) => ({
  network: new Collection(parts, "network", networkPage),
  firewall: new Collection(parts, "firewall", firewallPage),
  "placement-group": new Collection(parts, "placement group", groupPage),
  "load-balancer": new Collection(parts, "load balancer", balancerPage),
});

export const makeInfrastructure = (parts: InfrastructureParts): Infrastructure => ({
  ensureNetwork: (request) => asEffect((signal) => ensureNetwork(parts, request, signal)),
  ensureFirewall: (request, ports) => asEffect((signal) => ensureFirewall(parts, request, ports, signal)),
  ensurePlacementGroup: ({ owner }) =>
    asEffect(async (signal) => {
      const group = await collectionsOf(parts)["placement-group"].ensure(owner, { type: "spread" }, signal);
      return describeResource("placement-group", group);
    }),
  ensureLoadBalancer: (request, ports, essential = []) =>
    asEffect((signal) => ensureLoadBalancer(parts, request, ports, essential, signal)),
  list: (kind, selector) =>
    asEffect(async (signal) => {
      const wrong = labelFault(selector);
      if (wrong !== null) throw fault({ _tag: "Invalid", op: `list ${kind}`, message: wrong });
      if (kind === "identity") return [];
      const found = await collectionsOf(parts)[kind].list(selector, signal);
      return found.map((one) => describeResource(kind, one));
    }),
  delete: (resource) => asEffect((signal) => remove(parts, resource, signal)),
});

function describeResource(kind: ResourceKind, found: Labelled | typeof BalancerShape.Type): CloudResource {
  const { id, name, labels } = found;
  if (!("public_net" in found)) return { kind, name, ref: String(id), labels };
  const address = found.public_net.ipv4.ip;
  return { kind, name, ref: name, labels, ...(address !== null && { address }) };
}

async function ensureNetwork(parts: InfrastructureParts, { owner }: ResourceRequest, signal: AbortSignal) {
  const locations = await makeCatalogue(parts.api.client).locations(signal);
  const used = locations.filter(({ name }) => parts.locations.includes(name));
  const zones = distinct(used, (location) => location.network_zone);
  const op = "create a network";
  if (zones.length === 0) throw fault({ _tag: "Invalid", op, message: `there is no location ${parts.locations.join(", ")}` });
  if (zones.length > 1) {
    const message = `a network of Hetzner's cannot span the network zones ${zones.join(" and ")}`;
    throw fault({ _tag: "Unsupported", capability: "compute", op, message });
  }
  const range = chooseVendorRange(parts.range);
  const fields = { ip_range: range, subnets: [{ type: "cloud", network_zone: zones[0], ip_range: range }] };
  return describeResource("network", await collectionsOf(parts).network.ensure(owner, fields, signal));
}

async function ensureFirewall(
  parts: InfrastructureParts,
  { owner }: ResourceRequest,
  ports: readonly OpenPort[],
  signal: AbortSignal,
) {
  const firewalls = collectionsOf(parts).firewall;
  const wanted = ports.filter(({ sources }) => sources.length > 0);
  const firewall = await firewalls.ensure(owner, { rules: wanted.slice(0, rulesMax).map(toRule) }, signal);
  const isOpen = (open: OpenPort): boolean =>
    (firewall.rules ?? []).some(({ protocol, port }) => protocol === open.protocol && port === portRange(open));
  const { chosen, leftOut } = choosePorts(wanted, rulesMax, { isEssential, isOpen });
  const rules = chosen.map(toRule);
  // One call replaces all rules, so a port that stays is never closed in between.
  if (formatRules(firewall.rules ?? []) !== formatRules(rules)) await firewalls.act(firewall, "set_rules", { rules }, signal);
  if (leftOut.length > 0)
    throw fault(noRoomFor(leftOut, `Hetzner allows ${rulesMax} rules, so publish fewer ports, or adjacent ones`));
  return describeResource("firewall", firewall);
}

const rulesMax = 50;

const toRule = (open: OpenPort) => ({
  direction: "in",
  protocol: open.protocol,
  port: portRange(open),
  source_ips: open.sources,
});

const formatRules = (rules: readonly (typeof RuleShape.Type)[]): string =>
  rules
    .map((rule) => JSON.stringify([rule.direction, rule.protocol, rule.port, rule.source_ips?.toSorted()]))
    .toSorted()
    .join();

async function ensureLoadBalancer(
  parts: InfrastructureParts,
  request: ResourceRequest,
  ports: readonly number[],
  essential: readonly number[],
  signal: AbortSignal,
) {
  const balancers = collectionsOf(parts)["load-balancer"];
  const [network] = request.networks;
  const fields = {
    load_balancer_type: balancerType,
    location: parts.locations[0],
    ...(network !== undefined && { network: Number(network) }),
  };
  const balancer = await balancers.ensure(request.owner, fields, signal);
  const served = balancer.services.map((service) => service.listen_port);
  const close = (port: number) => balancers.act(balancer, "delete_service", { listen_port: port }, signal);
  for (const port of served) if (!ports.includes(port)) await close(port);
  const leftOut = await openWhatFits(ports, {
    isEssential: (port) => essential.includes(port),
    isOpen: (port) => served.includes(port),
    open: (port) => balancers.act(balancer, "add_service", tcpService(port), signal),
    close,
  });
  // A larger type costs several times as much, so a person chooses it.
  if (leftOut.length > 0)
    throw fault(noRoomFor(leftOut, `choose a larger type: hcloud load-balancer change-type ${balancer.name} TYPE`));
  return describeResource("load-balancer", balancer);
}

/** Times are in seconds. */
const tcpService = (port: number) => ({
  protocol: "tcp",
  listen_port: port,
  destination_port: port,
  proxyprotocol: false,
  health_check: { protocol: "tcp", port, interval: 5, timeout: 3, retries: 2 },
});

async function remove(parts: InfrastructureParts, resource: CloudResource, signal: AbortSignal): Promise<"deleted" | "absent"> {
  if (resource.kind === "identity") return "absent";
  const collection = collectionsOf(parts)[resource.kind];
  const found = await collection.findOwn(resource.name, resource.labels, signal);
  if (found === null) return "absent";
  if (resource.kind === "network" || resource.kind === "placement-group")
    await awaitUnused(parts, resource.kind, resource, signal);
  await collection.delete(found, signal);
  return "deleted";
}

/** Hetzner also deletes a network that is in use, and so would cut off the servers that a person has attached to it. */
async function awaitUnused(
  parts: InfrastructureParts,
  kind: "network" | "placement-group",
  { name, labels }: CloudResource,
  signal: AbortSignal,
): Promise<void> {
  let users: readonly string[] = [];
  await pollUntil(parts.clock, { everyMs: parts.times.pollMs, withinMs: parts.times.deleteMs }, signal, async () => {
    const found: typeof NetworkShape.Type | null = await collectionsOf(parts)[kind].findOwn(name, labels, signal);
    const { servers = [], load_balancers: balancers = [] } = found ?? {};
    users = [...servers.map((id) => `server ${id}`), ...balancers.map((id) => `load balancer ${id}`)];
    return users.length === 0 ? true : null;
  });
  if (users.length === 0) return;
  const message = `${kind} ${name} is still used by ${users.join(", ")}; detach or delete them first`;
  throw fault({ _tag: "Conflict", kind: "busy", op: `delete ${kind} ${name}`, message });
}
