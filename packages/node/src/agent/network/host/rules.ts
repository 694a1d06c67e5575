/**
 * The host's table. It tells the connections of tasks in the host's network from those of other programs, gives them their private
 * addresses, leads published ports to instances, and masquerades what instances send out. It grants no access: without it, all
 * programs of the host are unidentified, and routers drop them. When enforcing, it also keeps those programs from tasks' ports on the node.
 */
import { parseIp, parseIpOrSubnet } from "@aether/core/internal/kernel/ip";
import { sharedAddresses } from "@aether/core/internal/network/addressing/blocks";
import { admissionsOf, reachableGroups } from "@aether/core/internal/network/policy/groups";
import type { Refusal } from "@aether/core/internal/network/protocol/report";
import { proxyUids } from "../../delivery/ingress/network-ports.ts";
import { hostInterface } from "../../host-interface.ts";
import type { NetworkPlan, PlannedInstance, HostEnvironment, TaskIdentity } from "../ports.ts";
import {
  digestOf,
  elementsOf,
  filterVersion,
  lastingRange,
  listOpenMetadata,
  listPublicPorts,
  portText,
  refusalReasons,
  refusedSet,
  rejectRules,
  renderChain,
  ruleWith,
} from "../rule-text.ts";
import { listContainerAddresses, listContainerFamilies } from "./bridges.ts";
import type { ForwardingGuard } from "./forwarding.ts";

type Identified = PlannedInstance & { readonly identity: TaskIdentity };

const toRouter = `oifname "${hostInterface}"`;
const fromRouter = `iifname "${hostInterface}"`;
const destination = "ip daddr . meta l4proto . th dport";
/** After connection tracking (-200). The translations come before those of podman and Docker (-100 and 100), since only the first counts. */
const priorities = { identify: -160, destinations: -110, sources: 90 };
const zoneMax = 65_535;

const taskChain = ({ placement }: PlannedInstance): string => `task_${digestOf(placement)}`;
/** A task's connections carry its private address as their mark. */
const markOf = ({ address }: PlannedInstance): string => String(parseIp(address)?.value);

/** One transaction, so no packet meets an empty table. */
export function renderHostRules(table: string, plan: NetworkPlan, environment: HostEnvironment, guard: ForwardingGuard): string {
  const tasks = plan.instances.filter(
    (instance): instance is Identified => instance.link === "host" && instance.identity !== undefined,
  );
  const nodePorts = environment.nodePorts.filter(({ host, address }) => filterVersion(4, [host, address]).length === 2);
  const known = { ...environment, nodePorts };
  const closedPorts = nodePorts.filter(({ isPublished }) => isPublished !== true);
  const elements = closedPorts.map((nodePort) => `${nodePort.host} . ${portText(nodePort)}`);
  const families = listContainerFamilies(plan);
  const chains = {
    prerouting: [`type filter hook prerouting priority ${priorities.identify}`, ...tasks.flatMap(identifyContainer)],
    output: [
      `type filter hook output priority ${priorities.identify}`,
      ...guardReserved(plan),
      ...tasks.flatMap(identifyProcess),
      ...otherProgramRules(plan),
    ],
    input: inputRules(plan, environment),
    withdrawn: withdrawalRules(plan, tasks, environment),
    zones: zoneRules(plan),
    zones_in: ["type filter hook prerouting priority raw", "meta l4proto udp jump zones"],
    zones_out: ["type filter hook output priority raw", "meta l4proto udp jump zones"],
    forward: [...forwardRules(plan, tasks), ...nodePortRules(plan, known), ...guardForwarding(guard)],
    destinations: destinationRules(plan, tasks, known),
    destinations_in: [`type nat hook prerouting priority ${priorities.destinations}`, "jump destinations"],
    destinations_out: [`type nat hook output priority ${priorities.destinations}`, "jump destinations"],
    sources: sourceRules(plan, tasks),
    private_ports: privatePortRules(plan),
    refuse: rejectRules,
    ...Object.fromEntries(tasks.map((task) => [taskChain(task), taskRules(task, plan, known, families)])),
  };
  const parts = [
    `  ${refusedSet("mark")}`,
    `  set node_ports { type ipv4_addr . inet_proto . inet_service; ${ruleWith(elements, (list) => `elements = ${list}; `).join("")}}`,
    ...Object.entries(chains).map(([name, rules]) => renderChain(name, rules)),
  ];
  return `add table ${table}\ndelete table ${table}\ntable ${table} {\n${parts.join("\n")}\n}\n`;
}

/** The address counts only on the interface that leads to it, since a neighbour can forge it. */
const identifyContainer = (task: Identified): readonly string[] =>
  "source" in task.identity
    ? filterVersion(4, [task.identity.source]).map(
        (source) => `ct state new ip saddr ${source} fib saddr . iif oif exists goto ${taskChain(task)}`,
      )
    : [];

/** On a host with both versions of cgroups, the second is mounted at "unified", which is no level of its own. */
function identifyProcess(task: Identified): readonly string[] {
  if (!("cgroup" in task.identity) || !/^[\w./@:-]+$/.test(task.identity.cgroup)) return [];
  const { cgroup } = task.identity;
  const level = cgroup.replace(/^unified\//, "").split("/").length;
  return [`ct state new socket cgroupv2 level ${level} "${cgroup}" goto ${taskChain(task)}`];
}

/** A routing rule forbids the same. Each of the two can be removed by another program: this by a flush, that by systemd-networkd. */
const guardReserved = ({ own }: NetworkPlan): readonly string[] => [
  `ip saddr ${own.agent} meta skuid != { 0, ${proxyUids.agent} } drop`,
  `ip saddr ${own.entrance} meta skuid != { 0, ${proxyUids.entrance} } drop`,
  `ip saddr ${own.direct} meta skuid != 0 drop`,
];

/** Programs that are no task. The agent calls from its own address. A task at an IPv6 address cannot be called so, and admits root. */
function otherProgramRules({ own, allowFrom, instances }: NetworkPlan): readonly string[] {
  const ipv6Hosts = instances.flatMap(({ host }) => filterVersion(6, [host]));
  // Docker's proxy dials the container for some callers of a published port.
  const proxied = listContainerAddresses(instances.filter(({ ports }) => ports.some(({ published }) => published !== undefined)));
  // These programs call from the node's own addresses, and a subnet admits no node.
  const admitted = allowFrom.filter(isSingleAddress);
  return [
    "ct state != new accept",
    `ip daddr ${lastingRange} accept`,
    `ip saddr ${own.agent} meta skuid 0 accept`,
    ...ruleWith(ipv6Hosts, (list) => `ip6 daddr ${list} meta skuid 0 accept`),
    ...ruleWith(proxied, (list) => `ip daddr ${list} meta skuid 0 accept`),
    ...filterVersion(4, admitted).map((address) => `ip saddr ${address} accept`),
    ...filterVersion(6, admitted).map((address) => `ip6 saddr ${address} accept`),
    "jump private_ports",
  ];
}

function isSingleAddress(entry: string): boolean {
  const subnet = parseIpOrSubnet(entry);
  return subnet !== null && subnet.prefix === subnet.bits;
}

/** Closes the tasks' private ports on the node to the host's own programs. The table of private ports closes them to everybody else. */
function privatePortRules({ settings, instances }: NetworkPlan): readonly string[] {
  if (settings.mode !== "enforcing") return [];
  const onNode = instances.flatMap(({ link, ports }) =>
    ports.flatMap(({ protocol, port, published, allowed }) => {
      const number = link === "host" && published === undefined ? port : allowed;
      return number === undefined ? [] : portText({ protocol, port: number });
    }),
  );
  return [
    ...ruleWith(onNode, (list) => `fib daddr type { local, broadcast, multicast } meta l4proto . th dport ${list} goto refuse`),
    ...ruleWith(listContainerAddresses(instances), (list) => `ip daddr ${list} goto refuse`),
  ];
}

/** A task's first packet of each connection. In the mode counting, the same is counted and nothing is refused. */
function taskRules(
  task: Identified,
  plan: NetworkPlan,
  environment: HostEnvironment,
  families: readonly (readonly string[])[],
): readonly string[] {
  const refuse = (match: string, reason: Refusal["reason"]): readonly string[] => [
    `${match} meta mark set ${refusalReasons.indexOf(reason)} update @refused { ct mark . ${destination} . meta mark }`,
    "meta mark set 0",
    ...(plan.settings.mode === "enforcing" ? [`${match} goto refuse`] : []),
  ];
  const declared = listDeclared(task, plan, environment).map((nodePort) => `${nodePort.host} . ${portText(nodePort)}`);
  const resolvers = filterVersion(4, environment.resolvers);
  const [own = ""] = listContainerAddresses([task]);
  const family = families.filter((addresses) => addresses.includes(own)).flat();
  return [
    `ct mark set ${markOf(task)}`,
    // Other rules decide about these, also where `blocked` has a subnet around them.
    `ip daddr ${lastingRange} accept`,
    ...ruleWith(declared, (list) => `${destination} ${list} accept`),
    ...ruleWith(task.ports.map(portText), (list) => `fib daddr type local meta l4proto . th dport ${list} accept`),
    ...ruleWith(family, (list) => `ip daddr ${list} accept`),
    ...refuse(`${destination} @node_ports`, "not-used"),
    // This comes first, since a program that listens on all addresses also answers at the host's own in the range.
    "jump private_ports",
    `ip daddr ${plan.settings.range} accept`,
    ...ruleWith(resolvers, (list) => `ip daddr ${list} meta l4proto { tcp, udp } th dport 53 accept`),
    ...ruleWith(listOpenMetadata(task, 4), (list) => `ip daddr ${list} accept`),
    ...ruleWith(listOpenMetadata(task, 6), (list) => `ip6 daddr ${list} accept`),
    ...filterVersion(4, plan.settings.blocked).flatMap((blocked) => refuse(`ip daddr ${blocked}`, "blocked")),
    ...filterVersion(6, plan.settings.mode === "enforcing" ? plan.settings.blocked : []).map(
      (blocked) => `ip6 daddr ${blocked} goto refuse`,
    ),
  ];
}

/** The nodes' ports of the endpoints that the task may reach, its own among them. */
function listDeclared(
  task: PlannedInstance,
  { sets }: NetworkPlan,
  { nodePorts }: HostEnvironment,
): HostEnvironment["nodePorts"] {
  // This list has all ports of an endpoint. A scraper may reach only some, so it gets none here, and calls private addresses.
  const whole = reachableGroups(task.groups).filter((group) => admissionsOf([group])[0]?.access !== "metrics-ports");
  const reachable = new Set([task.address, ...whole.flatMap((group) => sets[group] ?? [])]);
  return nodePorts.filter(({ address }) => reachable.has(address));
}

/** A neighbour can route the range through this node. Only a published port, an answer, or a task of this node gets to the router. */
const forwardRules = ({ settings }: NetworkPlan, tasks: readonly Identified[]): readonly string[] => [
  "type filter hook forward priority filter",
  `${toRouter} ct direction reply accept`,
  `${toRouter} ct status dnat accept`,
  ...ruleWith(tasks.map(markOf), (marks) => `${toRouter} ct mark ${marks} accept`),
  `${toRouter} counter drop`,
  `ip daddr ${settings.range} counter drop`,
];

function guardForwarding({ from, to }: ForwardingGuard): readonly string[] {
  const quote = (name: string): string => `"${name}"`;
  return ruleWith(
    from.map(quote),
    (list) => `meta nfproto ipv4 iifname ${list} oifname ${elementsOf(to.map(quote))} counter drop`,
  );
}

/** What an instance sends out is masqueraded, so another node would take it for this node's own call, and admit it at any private port. */
function nodePortRules(plan: NetworkPlan, environment: HostEnvironment): readonly string[] {
  const declared = plan.instances
    .filter(({ link }) => link !== "host")
    .flatMap((instance) =>
      listDeclared(instance, plan, environment).map(
        (nodePort) => `${instance.address} . ${nodePort.host} . ${portText(nodePort)}`,
      ),
    );
  return [
    ...ruleWith(declared, (list) => `${fromRouter} ip saddr . ${destination} ${list} accept`),
    `${fromRouter} ${destination} @node_ports goto refuse`,
  ];
}

/** The router refuses the host's addresses that the agent has listed. This closes the others too, such as that of an idle bridge. */
function inputRules({ own, settings, instances }: NetworkPlan, { publicPorts, resolvers }: HostEnvironment): readonly string[] {
  return [
    "type filter hook input priority filter",
    `ct direction original ct original ip daddr ${lastingRange} jump withdrawn`,
    `iifname != "${hostInterface}" accept`,
    "ct direction reply accept",
    "ct status dnat accept",
    // The router has translated these itself, or has checked them as probes.
    `ip saddr ${own.tunnels[0]} accept`,
    `ip daddr { ${settings.range}, ${lastingRange} } accept`,
    ...ruleWith(listPublicPorts(instances, publicPorts), (list) => `meta l4proto . th dport ${list} accept`),
    ...ruleWith(filterVersion(4, resolvers), (list) => `ip daddr ${list} meta l4proto { tcp, udp } th dport 53 accept`),
    "goto refuse",
  ];
}

/** The relay calls for a task from the node's own address, so no router sees whose connection that is, or ends it after a withdrawal. */
function withdrawalRules(
  { settings }: NetworkPlan,
  tasks: readonly Identified[],
  { lasting }: HostEnvironment,
): readonly string[] {
  if (settings.mode !== "enforcing") return [];
  return lasting.flatMap(({ host, callers }) =>
    ruleWith(
      tasks.filter(({ placement }) => !callers.includes(placement)).map(markOf),
      (marks) => `ct original ip daddr ${host} ct mark ${marks} goto refuse`,
    ),
  );
}

/**
 * The kernel keeps a translation for as long as datagrams come, so a client that sends from one port would stay with an instance that has
 * gone. Its datagrams are therefore tracked in a zone of the present instance, where they are a new connection.
 */
function zoneRules(plan: NetworkPlan): readonly string[] {
  return listWithInterface(plan).flatMap((instance) => {
    const ports = instance.ports.flatMap(({ protocol, published, allowed }) =>
      protocol === "udp" ? (published ?? allowed ?? []) : [],
    );
    const ranges = (instance.ranges ?? []).flatMap(({ protocol, first, last }) => (protocol === "udp" ? `${first}-${last}` : []));
    const zone = 1 + (Number(markOf(instance)) % zoneMax);
    return [...ports, ...ranges].map((port) => `udp dport ${port} ${matchThisNode(plan)} ct original zone set ${zone}`);
  });
}

const listWithInterface = ({ instances }: NetworkPlan): readonly PlannedInstance[] =>
  instances.filter(({ link, isHere }) => link !== "host" && isHere);

/** The kernel routes nothing from a loopback address to another interface. The agent's resolver keeps its ports at its own addresses. */
function matchThisNode({ settings }: NetworkPlan): string {
  const spared = ["127.0.0.0/8", lastingRange, settings.range, "169.254.32.0-169.254.159.255"];
  return `${spared.map((addresses) => `ip daddr != ${addresses}`).join(" ")} fib daddr type local`;
}

function destinationRules(plan: NetworkPlan, tasks: readonly Identified[], environment: HostEnvironment): readonly string[] {
  const withInterface = listWithInterface(plan);
  const mapPorts = (kind: "published" | "allowed") =>
    withInterface.flatMap(({ address, ports }) =>
      ports.flatMap(({ protocol, port, [kind]: number }) =>
        number === undefined ? [] : `${protocol} . ${number} : ${address} . ${port}`,
      ),
    );
  const toPrivateAddress = tasks.flatMap((task) => {
    const declared = listDeclared(task, plan, environment);
    const elements = declared.map((nodePort) => `${nodePort.host} . ${portText(nodePort)} : ${nodePort.address}`);
    return ruleWith(elements, (map) => `ct mark ${markOf(task)} dnat ip to ${destination} map ${map}`);
  });
  const isForThisNode = matchThisNode(plan);
  const toInstance = (map: string): string => `${isForThisNode} dnat ip addr . port to meta l4proto . th dport map ${map}`;
  return [
    ...ruleWith(mapPorts("published"), toInstance),
    ...filterVersion(4, plan.allowFrom).flatMap((subnet) =>
      ruleWith(mapPorts("allowed"), (map) => `ip saddr ${subnet} ${toInstance(map)}`),
    ),
    ...toPrivateAddress,
    ...withInterface.flatMap(({ address, ranges = [] }) =>
      ranges.map(({ protocol, first, last }) => `${isForThisNode} ${protocol} dport ${first}-${last} dnat ip to ${address}`),
    ),
  ];
}

function sourceRules({ own, settings }: NetworkPlan, tasks: readonly Identified[]): readonly string[] {
  const identities = tasks.map((task) => `${markOf(task)} : ${task.address}`);
  return [
    `type nat hook postrouting priority ${priorities.sources}`,
    `${toRouter} ip saddr ${elementsOf([own.agent, own.entrance, own.direct])} accept`,
    ...ruleWith(identities, (map) => `${toRouter} snat ip to ct mark map ${map}`),
    // This is an instance that calls a published port of its own node, or a forged source. Any other visitor keeps its address.
    `${toRouter} ip saddr ${settings.range} snat ip to ${sharedAddresses(settings.range).unidentified}`,
    `${fromRouter} ip saddr ${settings.range} masquerade`,
  ];
}
