/** A binding: the address and ports at which one tenant's tasks on this node reach one service. They stay the same while it is used. */
import { createHmac, randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { isIPv4, isIPv6 } from "node:net";
import { networkInterfaces } from "node:os";
import { isLoopback } from "@aether/core/internal/kernel/address";
import type { AddressRow } from "@aether/core/internal/delivery/discovery/address";
import type { Endpoint } from "@aether/core/internal/delivery/discovery/endpoint";
import { portKey } from "@aether/core/internal/workloads/spec/needs";
import { primaryRole, roleOfUsed } from "@aether/core/internal/workloads/spec/roles";
import { obstacleAt } from "../../helper-process/free-port.ts";
import type { Checked } from "../ingress/instance-checks.ts";
import type { Dialled } from "../ingress/network-ports.ts";
import type { ServiceAddress, Task } from "../../workloads/runtime/runtime.ts";
import type { Forward, Target } from "./table.ts";

/** What the agent may do: translate with nftables; add routes; or neither, as without root. */
export type Means = "nat" | "routes" | "loopback";

export interface Binding {
  readonly service: string;
  readonly tenant: string | null;
  readonly host: string;
  /** Other services have the same `host`, so this one can be reached neither at its own port numbers nor by its name. */
  readonly isShared: boolean;
  /** Where the relay listens, for each lasting port such as "8000/tcp". */
  readonly relayPorts: Readonly<Record<string, number>>;
  readonly subnets: readonly string[];
}

/** The relay's own port range. It lies above the ports of instances and below the kernel's ephemeral ports. */
const sparePorts = [32_001, 32_768] as const;
const picksMax = 100;
/** What QEMU's user network calls the node's 127.0.0.1. */
const qemuGateway = "10.0.2.2";

export const keyOf = ({ host, tenant, service }: Binding): string => `${host} ${tenant ?? ""} ${service}`;

/**
 * The host address is an HMAC under the agent's key, so agents of one computer get different ones. No network uses 240.0.0.0/5 (RFC 1112), and
 * containers and virtual machines send it to their gateway. Under an agent without root they reach only one address of the node, which all
 * their services then share.
 */
export function newBinding(
  key: string,
  means: Means,
  task: Pick<Task, "tenant" | "host" | "template">,
  service: string,
): Binding {
  const { tenant, template } = task;
  const digest = createHmac("sha256", key)
    .update(`aether/address/${tenant ?? ""}/${service}`)
    .digest();
  const octets = [2, 4, 6].map((at) => 1 + (digest.readUInt16BE(at) % 254)).join(".");
  const own = `${means === "loopback" ? 127 : 240 + (digest.readUInt8() % 8)}.${octets}`;
  const isShared = means === "loopback" && template.kind !== "process";
  const sharedHost = template.kind === "vm" ? "127.0.0.1" : task.host;
  const host = isShared ? sharedHost : own;
  return { service, tenant, host, isShared, relayPorts: {}, subnets: [] };
}

const isRouted = (host: string): boolean => isIPv4(host) && /^24[0-7]\./.test(host);

/** Whether another node with nftables can answer at the same host and ports. */
export const isPortable = ({ host, ports }: ServiceAddress): boolean =>
  isRouted(host) && ports.every(({ port }) => port < sparePorts[0] || port >= sparePorts[1]);

/** For a machine that comes from another node, and knows the service at `host`. That node chose it, so it is checked. */
export function inheritBinding(own: Binding, host: string, means: Means, others: readonly Binding[]): Binding {
  const { service, tenant } = own;
  if (means !== "nat") throw new Error(`the machine's address for the service ${service} needs root and nftables on this node`);
  if (!isRouted(host) || others.some((other) => other.host === host && (other.service !== service || other.tenant !== tenant)))
    throw new Error(`the machine's address for the service ${service} is not free on this node`);
  return { ...own, host };
}

/**
 * Adds the row's new ports. Without translation the relay takes the lasting port itself, if it may. It must leave a fixed port to
 * the service's instance, which may come to this node and listen on all addresses.
 */
export async function withPorts(binding: Binding, row: AddressRow | undefined, means: Means, others: readonly Binding[]) {
  const relayPorts = { ...binding.relayPorts };
  for (const { port, protocol, isFixed } of row?.ports ?? []) {
    if (portKey(port, protocol) in relayPorts) continue;
    const taken = [relayPorts, ...others.filter(({ host }) => host === binding.host).map((other) => other.relayPorts)].flatMap(
      (ports) => Object.values(ports),
    );
    const own = means === "nat" || binding.isShared || isFixed ? [] : [port];
    const spares = Array.from({ length: picksMax }, () => randomInt(...sparePorts)).filter((spare) => !taken.includes(spare));
    relayPorts[portKey(port, protocol)] = await firstFree(binding.host, [...own, ...spares], protocol);
  }
  return { ...binding, relayPorts };
}

async function firstFree(host: string, ports: readonly number[], protocol: string): Promise<number> {
  for (const port of ports) {
    const socket = protocol === "udp" ? createSocket(isIPv6(host) ? "udp6" : "udp4").bind(port, host) : undefined;
    const isFree = socket ? await once(socket, "listening").then(Boolean, () => false) : (await obstacleAt(host, port)) === null;
    socket?.close();
    if (isFree) return port;
  }
  throw new Error(`no port of ${host} is free`);
}

/** What a task is told. `hasName`: with the service's name and first port, it reaches the service and nothing else. */
export function addressFor(task: Pick<Task, "template">, binding: Binding, row: AddressRow | undefined, means: Means) {
  const ports = (row?.ports ?? []).map(({ name, port, protocol }) => ({
    name,
    port: means === "nat" ? port : (binding.relayPorts[portKey(port, protocol)] ?? port),
  }));
  const host = binding.isShared && task.template.kind === "vm" ? qemuGateway : binding.host;
  const address: ServiceAddress = { host, ports };
  return { address, hasName: !binding.isShared && ports[0]?.port === row?.ports[0]?.port };
}

type InstancesOf = (workload: string) => readonly Dialled<Endpoint>[];

const sourceOf = ({ localAddress }: Dialled<Endpoint>) => localAddress !== undefined && { localAddress };

/** Each instance with the check of its own release. */
export function listCheckedInstances(row: AddressRow | undefined, instancesOf: InstancesOf): readonly Checked[] {
  return (row?.sides ?? []).flatMap(({ workload, check }) =>
    instancesOf(workload).flatMap((endpoint) => {
      const { id, host, ports } = endpoint;
      const port = ports.find(({ name, protocol }) => (check === undefined ? protocol !== "udp" : name === check.port))?.port;
      return port === undefined ? [] : [{ id, host, port, ...sourceOf(endpoint), check: check && { ...check, port } }];
    }),
  );
}

/** `failing`: ids of instances to leave out, unless none would be left: then the fault may be the check's or this node's. */
export function buildForwards(
  binding: Binding,
  row: AddressRow | undefined,
  means: Means,
  instancesOf: InstancesOf,
  failing: ReadonlySet<string> = new Set(),
): readonly Forward[] {
  const all = forwardsTo(binding, row, means, instancesOf);
  if (failing.size === 0 || roleOfUsed(binding.service) !== undefined) return all;
  const passing = forwardsTo(binding, row, means, (workload) => instancesOf(workload).filter(({ id }) => !failing.has(id)));
  return passing.map((forward, at) => (forward.sides.length > 0 ? forward : (all[at] ?? forward)));
}

/** One forward for each port of the binding. A port that the service no longer has gets a forward without instances. */
function forwardsTo(
  { service, host, relayPorts, subnets }: Binding,
  row: AddressRow | undefined,
  means: Means,
  instancesOf: InstancesOf,
): readonly Forward[] {
  const role = roleOfUsed(service);
  return Object.entries(relayPorts).map(([key, relayPort]) => {
    const declared = row?.ports.filter(({ port, protocol }) => portKey(port, protocol) === key) ?? [];
    const all = (row?.sides ?? []).map(({ workload, weight, ...checks }, at) => ({
      workload,
      // The primary is where it is, whatever share its release has.
      weight: role === primaryRole ? 1 : weight,
      instances: instancesOf(workload).flatMap((endpoint) => {
        // A release may give a number to another of its ports. The row has the stable release's ports first.
        const found = declared.flatMap((one) => endpoint.ports.find(({ name }) => name === one.name) ?? []).at(at === 0 ? 0 : -1);
        if (found === undefined) return [];
        const target = { host: endpoint.host, port: found.port, ...sourceOf(endpoint) };
        return role === undefined ? [target] : asClaimant(target, endpoint, role, checks);
      }),
    }));
    // A side without instances leaves its share to the other. But a candidate gets no connection before it is given a share.
    const shared = all.filter(({ weight, instances }) => weight > 0 && instances.length > 0);
    const sides =
      shared.length > 0 ? shared : all.slice(0, 1).flatMap((side) => (side.instances.length > 0 ? { ...side, weight: 1 } : []));
    const streamProtocol = declared[0]?.protocol === "http" && role === undefined ? "http" : "tcp";
    const protocol = key.endsWith("udp") ? "udp" : streamProtocol;
    // Only the relay can check a role while the agent is away, and close the connections of an instance that has lost it.
    if (role !== undefined)
      return { service, host, port: Number.parseInt(key), relayPort, protocol, isDirect: false, subnets, sides, role };
    const hosts = sides.flatMap(({ instances }) => instances.map((one) => one.host));
    const isDirect =
      means === "nat" && protocol === "tcp" && kernelReaches(hosts, row?.hasContainers === true, subnets.length > 0);
    return { service, host, port: Number.parseInt(key), relayPort, protocol, isDirect, subnets, sides };
  });
}

/** An instance of a release without the role is left out. */
function asClaimant(
  target: Target,
  { id, ports, claims = [] }: Endpoint,
  role: string,
  { roles, commandRoles }: Pick<AddressRow["sides"][number], "roles" | "commandRoles">,
): readonly Target[] {
  const byCommand = commandRoles?.find(({ name }) => name === role);
  const check = (byCommand ?? roles?.find(({ name }) => name === role))?.check;
  const reported = byCommand && { isReported: claims.includes(role) };
  const port = ports.find(({ name }) => name === check?.port)?.port;
  return check === undefined || port === undefined
    ? []
    : [{ ...target, claimant: { id, check: { ...check, port }, ...reported } }];
}

/**
 * Whether nftables alone can lead connections to these hosts. The kernel applies DNAT once for each connection, and the published port of a
 * container on this computer needs that one translation. Nor does the kernel route between containers and loopback.
 */
function kernelReaches(hosts: readonly string[], toContainers: boolean, fromContainers: boolean): boolean {
  const own = toContainers ? Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address)) : [];
  return hosts.every((host) => isIPv4(host) && !own.includes(host) && !((toContainers || fromContainers) && isLoopback(host)));
}
