/**
 * The network, security group, identity and load balancer that Aether makes at Azure. All objects of a cluster have one name. The resource
 * group counts as a part of the network, and a public address as a part of the load balancer.
 */
import * as Schema from "effect/Schema";
import { absentAsNull, asEffect } from "../contract/failure.ts";
import type { CloudResource, Infrastructure, OpenPort, ResourceKind } from "../contract/infrastructure.ts";
import { labelFault } from "../contract/labels.ts";
import { isOwnedBy, portRange, resourceName } from "../contract/owned-resources.ts";
import type { Labels } from "../contract/provider.ts";
import { chooseVendorRange } from "../contract/range-check.ts";
import { sparseJsonReader } from "../http/json.ts";
import { groupId, resourceId } from "./create-body.ts";
import { fault, unpreparedAsEmpty } from "./failure.ts";
import { deleteGrants, ensureIdentity } from "./identity.ts";
import { deleteObject, ensureObject, findOwn, ObjectShape, objectTypes, pathOf, requireProperty } from "./objects.ts";
import type { ObjectKind, ObjectParts } from "./objects.ts";
import { machineServices } from "./permissions.ts";
import { PoolShape } from "./shapes.ts";
import { deleteEmptyGroup, ensureGroup, findOwnGroup, registerService } from "./subscription.ts";
import { choosePorts, isEssential, noRoomFor } from "../contract/port-quota.ts";

/** The name of the subnet, and of the load balancer's pool. */
const nodes = "nodes";
/** Azure's limits for one security group, and for the balancing rules that lead to one network interface. */
const securityRulesMax = 1_000;
const balancingRulesMax = 300;
const isRuleList = Schema.is(Schema.Array(Schema.Struct({ name: Schema.String })));
const ListedShape = Schema.Struct({ ...ObjectShape.fields, name: Schema.String });

export const makeInfrastructure = (parts: ObjectParts): Infrastructure => ({
  ensureNetwork: ({ owner }) => asEffect((signal) => ensureNetwork(parts, owner, signal)),
  ensureFirewall: ({ owner }, ports) => asEffect((signal) => ensureFirewall(parts, owner, ports, signal)),
  ensureIdentity: (request) =>
    asEffect(async (signal) => {
      await ensureIdentity(parts, request, signal);
      return describeResource(parts, "identity", request.owner);
    }),
  ensureLoadBalancer: ({ owner }, ports, essential = []) =>
    asEffect(async (signal) => {
      const present = ports.length > balancingRulesMax ? await readRuleNames(parts, "load-balancer", owner, signal) : [];
      const { chosen, leftOut } = choosePorts(ports, balancingRulesMax, {
        isEssential: (port) => essential.includes(port),
        isOpen: (port) => present.includes(`tcp-${port}`),
      });
      const balancer = await ensureLoadBalancer(parts, owner, chosen, signal);
      if (leftOut.length > 0) throw fault(noRoomFor(leftOut, `Azure allows ${balancingRulesMax} rules, so use fewer TCP routes`));
      return balancer;
    }),
  list: (kind, selector) => asEffect((signal) => list(parts, kind, selector, signal)),
  delete: (resource) => asEffect((signal) => remove(parts, resource, signal)),
});

function describeResource(parts: ObjectParts, kind: ResourceKind, tags: Labels, address?: unknown): CloudResource {
  // A policy or a person may have given one of the objects further tags.
  const labels = Object.fromEntries(Object.entries(tags).filter(([key]) => key.startsWith("aether-")));
  const name = resourceName(labels);
  const ref = kind === "network" ? `${pathOf(parts, kind, labels).path}/subnets/${nodes}` : name;
  return { kind, name, ref, labels, ...(typeof address === "string" && { address }) };
}

async function ensureNetwork(parts: ObjectParts, owner: Labels, signal: AbortSignal): Promise<CloudResource> {
  await Promise.all(machineServices.map((service) => registerService(parts, service, signal)));
  await ensureGroup(parts, owner, signal);
  const range = chooseVendorRange(parts.options.range);
  const body = async (exists: boolean): Promise<object> => {
    if (!exists) await refuseBesideDefaultNetwork(parts, signal);
    // The rest of the range stays free for a person's subnets, such as that of a VPN gateway.
    const subnet = { name: nodes, properties: { addressPrefix: range.replace("/16", "/20") } };
    return { properties: { addressSpace: { addressPrefixes: [range] }, subnets: [subnet] } };
  };
  await ensureObject(parts, { kind: "network", owner, body }, signal);
  return describeResource(parts, "network", owner);
}

/** A file without a network means the subnet "aether/default" where that exists. */
async function refuseBesideDefaultNetwork({ api, options }: ObjectParts, signal: AbortSignal): Promise<void> {
  const network = await api.network(resourceId(options, objectTypes.network.type, "aether"), signal).catch(absentAsNull);
  if (network?.properties.subnets.some(({ name }) => name.toLowerCase() === "default") !== true) return;
  const message = `resource group ${options.resourceGroup} has the subnet aether/default`;
  throw fault({ _tag: "Conflict", kind: "exists", op: "create a network", message });
}

/**
 * Azure's default rules admit the virtual network and the balancer's probes, and deny the rest. Each source has its own rule, because Azure
 * refuses sources that overlap within one. The machines have no IPv6 addresses.
 */
async function ensureFirewall(parts: ObjectParts, owner: Labels, ports: readonly OpenPort[], signal: AbortSignal) {
  const wanted = ports.flatMap((open) =>
    open.sources.filter((source) => !source.includes(":")).map((source) => ({ ...open, source })),
  );
  const present = wanted.length > securityRulesMax ? await readRuleNames(parts, "firewall", owner, signal) : [];
  const stems = new Set(present.map((name) => name.split(".")[0]));
  const { chosen, leftOut } = choosePorts(wanted, securityRulesMax, { isEssential, isOpen: (open) => stems.has(ruleStem(open)) });
  const properties = { securityRules: securityRules(chosen) };
  await ensureObject(parts, { kind: "firewall", owner, enforced: properties, body: () => ({ properties }) }, signal);
  if (leftOut.length > 0)
    throw fault(noRoomFor(leftOut, `Azure allows ${securityRulesMax} rules, so publish fewer ports, or adjacent ones`));
  return describeResource(parts, "firewall", owner);
}

async function readRuleNames(
  parts: ObjectParts,
  kind: "firewall" | "load-balancer",
  owner: Labels,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const found = await findOwn(parts, kind, owner, signal);
  const rules = found?.properties?.[kind === "firewall" ? "securityRules" : "loadBalancingRules"];
  return isRuleList(rules) ? rules.map(({ name }) => name) : [];
}

const ruleStem = (open: OpenPort): string => `${open.protocol}-${portRange(open)}`;

const securityRules = (ports: readonly (OpenPort & { readonly source: string })[]): readonly object[] =>
  ports.map((open, index) => ({
    name: `${ruleStem(open)}.${index}`,
    properties: {
      priority: 1000 + index,
      access: "Allow",
      direction: "Inbound",
      protocol: open.protocol === "tcp" ? "Tcp" : "Udp",
      sourceAddressPrefix: open.source,
      sourcePortRange: "*",
      destinationAddressPrefix: "*",
      destinationPortRange: portRange(open),
    },
  }));

async function ensureLoadBalancer(parts: ObjectParts, owner: Labels, ports: readonly number[], signal: AbortSignal) {
  const kind = "load-balancer";
  const { path, version } = pathOf(parts, kind, owner);
  const sku = { name: "Standard" };
  const addressBody = () => ({ sku, properties: { publicIPAllocationMethod: "Static" } });
  const address = await ensureObject(parts, { kind: "address", owner, body: addressBody }, signal);
  const enforced = {
    frontendIPConfigurations: [{ name: "public", properties: { publicIPAddress: { id: pathOf(parts, "address", owner).path } } }],
    probes: ports.map((port) => ({
      name: `tcp-${port}`,
      properties: { protocol: "Tcp", port, intervalInSeconds: 5, probeThreshold: 2 },
    })),
    loadBalancingRules: ports.map((port) => balancingRule(path, port)),
  };
  const readPool = () =>
    parts.rest.read("read the pool", `${path}/backendAddressPools/${nodes}`, version, sparseJsonReader(PoolShape), signal);
  const body = async (exists: boolean): Promise<object> => {
    // The write replaces the whole balancer, so it repeats the pool's targets.
    const pool = exists ? await readPool().catch(absentAsNull) : null;
    if (pool?.properties.loadBalancerBackendAddresses?.some((target) => target.properties?.ipAddress === undefined) === true)
      throw fault({ _tag: "Protocol", op: "read the pool", message: "a target has no IP address, and a write would lose it" });
    return { sku, properties: { ...enforced, backendAddressPools: [{ name: nodes, properties: pool?.properties ?? {} }] } };
  };
  await ensureObject(parts, { kind, owner, enforced, body }, signal);
  return describeResource(parts, kind, owner, requireProperty(address, "ipAddress", "read the load balancer's address"));
}

const balancingRule = (balancer: string, port: number): object => ({
  name: `tcp-${port}`,
  properties: {
    protocol: "Tcp",
    frontendPort: port,
    backendPort: port,
    enableTcpReset: true,
    // The machines keep their own way to the internet.
    disableOutboundSnat: true,
    frontendIPConfiguration: { id: `${balancer}/frontendIPConfigurations/public` },
    backendAddressPool: { id: `${balancer}/backendAddressPools/${nodes}` },
    probe: { id: `${balancer}/probes/tcp-${port}` },
  },
});

async function list(
  parts: ObjectParts,
  kind: ResourceKind,
  selector: Labels,
  signal: AbortSignal,
): Promise<readonly CloudResource[]> {
  const op = `list ${kind}`;
  const wrong = labelFault(selector);
  if (wrong !== null) throw fault({ _tag: "Invalid", op, message: wrong });
  if (kind === "placement-group") return [];
  // The address stands for its balancer, because it is made first and deleted last.
  const { type, version } = objectTypes[kind === "load-balancer" ? "address" : kind];
  const path = `${groupId(parts.options)}/providers/${type}`;
  const listed = await parts.rest.list(op, path, version, ListedShape, signal).catch(unpreparedAsEmpty);
  // The addresses of machines have the cluster's tags too, but other names.
  const own = listed.filter(({ name, tags = {} }) => isOwnedBy(tags, selector) && name === resourceName(tags));
  const found = own.map(({ tags = {}, properties }) => describeResource(parts, kind, tags, properties?.["ipAddress"]));
  if (kind !== "network" || found.length > 0) return found;
  const groupTags = await findOwnGroup(parts, selector, signal);
  return groupTags === null ? [] : [describeResource(parts, kind, groupTags)];
}

async function remove(parts: ObjectParts, { kind, labels }: CloudResource, signal: AbortSignal): Promise<"deleted" | "absent"> {
  if (kind === "placement-group") return "absent";
  const objectKinds: readonly ObjectKind[] = kind === "load-balancer" ? [kind, "address"] : [kind];
  let outcome: "deleted" | "absent" = "absent";
  for (const objectKind of objectKinds) {
    const found = await findOwn(parts, objectKind, labels, signal);
    if (found === null) continue;
    if (kind === "identity") await deleteGrants(parts, labels, found, signal);
    await deleteObject(parts, pathOf(parts, objectKind, labels), signal);
    outcome = "deleted";
  }
  if (kind === "network" && (await deleteEmptyGroup(parts, labels, signal))) return "deleted";
  return outcome;
}
