/**
 * The router's policy. A packet is forwarded if its caller may leave towards the callee, and the callee admits the caller; each of the two
 * is checked on its own node.
 *
 * Every packet is checked, in both directions, by the addresses with which its connection began (`ct original`). No rule accepts what is
 * merely established, so the transaction that withdraws an access also ends the open connections.
 */
import { sharedAddresses } from "@aether/core/internal/network/addressing/blocks";
import { admissionsOf, reachableGroups, type Admission, type Group } from "@aether/core/internal/network/policy/groups";
import type { Refusal } from "@aether/core/internal/network/protocol/report";
import { standbyPorts } from "../../storage/database/standby/private-ports.ts";
import type { NetworkPlan, PlannedInstance, PlannedPort, HostEnvironment } from "../ports.ts";
import {
  digestOf,
  elementsOf,
  filterVersion,
  lastingRange,
  listOpenMetadata,
  listPublicPorts,
  portText,
  refusalReasons,
  rejectRules,
  ruleWith,
} from "../rule-text.ts";
import { uplinkInterface } from "./names.ts";

/** By name. */
export type Chains = Readonly<Record<string, readonly string[]>>;

const caller = "ct original ip saddr";
const callee = "ct original ip daddr";
/** nft knows the type of a connection's port only beside a protocol. */
const calleePort = "meta l4proto { tcp, udp } meta l4proto . ct original proto-dst";
const dnsPorts = "{ tcp . 53, udp . 53 }";
/** Of the nested tunnels, and of the probes between agents. */
const nestedPort = 7402;
const probePort = 7403;

export const groupSet = (group: Group): string => `group_${digestOf(group)}`;
export const relaySet = (group: Group): string => `relays_${digestOf(group)}`;
const callerChain = ({ placement }: PlannedInstance): string => `from_${digestOf(placement)}`;
const calleeChain = ({ placement }: PlannedInstance): string => `to_${digestOf(placement)}`;
const refuse = (reason: Refusal["reason"]): string => `meta mark set ${refusalReasons.indexOf(reason)} goto refuse`;

export function renderFilter(plan: NetworkPlan, environment: HostEnvironment): Chains {
  const chains: Record<string, readonly string[]> = {
    sources: sourceRules(plan),
    input: inputRules,
    forward: forwardRules(plan),
    outside: outsideRules(plan, environment),
    refuse: [
      "ct state new meta l4proto { tcp, udp } update @refused { ip saddr . ct original ip daddr . meta l4proto . ct original proto-dst . meta mark }",
      "meta mark set 0",
      ...rejectRules,
    ],
  };
  for (const instance of plan.instances) {
    chains[callerChain(instance)] = callerRules(instance, plan, environment);
    chains[calleeChain(instance)] = calleeRules(instance, plan);
  }
  return chains;
}

/** WireGuard has tied a tunnel's sources to the peer's key. On any other interface the way back to the source must be that interface. */
const sourceRules = ({ settings }: NetworkPlan): readonly string[] => [
  "type filter hook prerouting priority raw",
  "iif lo accept",
  `iifname "wg*" ip saddr ${settings.range} ip daddr ${settings.range} fib saddr oifname "wg*" accept`,
  'iifname "wg*" counter drop',
  "fib saddr . iif oif missing counter drop",
];

/** No process runs in the router. Its only socket is that of the nested tunnels. */
const inputRules = [
  "type filter hook input priority filter; policy drop",
  "iif lo accept",
  `iifname "wg0" udp dport ${nestedPort} accept`,
  "icmp type { echo-request, destination-unreachable } accept",
];

function forwardRules({ own, settings, instances }: NetworkPlan): readonly string[] {
  const callers = instances.map((instance) => `${instance.address} : jump ${callerChain(instance)}`);
  // A guest that is still on its source is reached through the tunnel, like any other node's instance.
  const here = instances.filter(({ isHere }) => isHere);
  const callees = here.map((instance) => `${instance.address} : goto ${calleeChain(instance)}`);
  const ownCallers = [own.agent, own.entrance, own.direct, ...instances.map(({ address }) => address)];
  const relaying = `iifname "wg0" oifname "wg0" udp sport ${nestedPort} udp dport ${nestedPort} accept`;
  return [
    "type filter hook forward priority filter; policy drop",
    "tcp flags syn / syn,rst tcp option maxseg size set rt mtu",
    "ct state related meta l4proto icmp accept",
    // The callee's router has forgotten such a connection, as after a boot. A reset spares the caller its timeout.
    'ct state invalid iifname "i-*" meta l4proto tcp reject with tcp reset',
    "ct state invalid drop",
    ...ruleWith(callers, (map) => `${caller} vmap ${map}`),
    ...ruleWith(callees, (map) => `${callee} vmap ${map}`),
    `${callee} { ${own.agent}, ${own.direct} } ${caller} ${settings.range} ${calleePort} { udp . ${probePort} } accept`,
    `${callee} ${own.agent} ${caller} ${settings.range} meta l4proto tcp ct original proto-dst ${standbyPorts} accept`,
    // The callee is on another node, whose router decides.
    `${caller} ${elementsOf(ownCallers)} ct direction original oifname "wg*" accept`,
    `${caller} ${elementsOf(ownCallers)} ct direction reply iifname "wg*" accept`,
    ...(own.view.relaySlot === undefined ? [] : [relaying]),
  ];
}

/** `return` leaves the decision to the callee's rules. */
function callerRules(instance: PlannedInstance, { settings }: NetworkPlan, { lasting }: HostEnvironment): readonly string[] {
  const ownLasting = lasting.filter(({ callers }) => callers.includes(instance.placement));
  const lastingPorts = ownLasting.flatMap(({ host, forwards }) =>
    forwards.map(({ protocol, port }) => `${host} . ${portText({ protocol: protocol === "udp" ? "udp" : "tcp", port })}`),
  );
  // These groups are their own counterparts, so the caller may use any port of their members.
  const ownGroups = admissionsOf(instance.groups).filter(({ access }) => access === "any-port");
  return [
    ...reachableGroups(instance.groups).map((group) => `${callee} @${groupSet(group)} return`),
    `${callee} ${instance.address} return`,
    `${callee} ${sharedAddresses(settings.range).gateway} ${calleePort} ${dnsPorts} accept`,
    ...ruleWith(
      lastingPorts,
      (list) => `meta l4proto { tcp, udp } ${callee} . meta l4proto . ct original proto-dst ${list} ct status dnat accept`,
    ),
    ...ownGroups.map(({ from }) => `${callee} ${lastingRange} ct reply ip saddr @${groupSet(from)} accept`),
    `${callee} { ${settings.range}, ${lastingRange} } ${refuse("not-used")}`,
    ...ruleWith(listOpenMetadata(instance, 4), (list) => `${callee} ${list} accept`),
    instance.internet ? "goto outside" : refuse("no-internet"),
  ];
}

/** Some clouds serve DNS at their metadata address, so the host's resolvers come before the blocked addresses. */
function outsideRules({ settings, instances }: NetworkPlan, environment: HostEnvironment): readonly string[] {
  const publicPorts = listPublicPorts(instances, environment.publicPorts);
  const hostAddresses = filterVersion(4, environment.hostAddresses);
  return [
    ...ruleWith(
      filterVersion(4, environment.resolvers),
      (resolvers) => `${callee} ${resolvers} ${calleePort} ${dnsPorts} accept`,
    ),
    ...filterVersion(4, settings.blocked).map((blocked) => `${callee} ${blocked} ${refuse("blocked")}`),
    ...ruleWith(hostAddresses, (host) => host).flatMap((host) => [
      ...ruleWith(publicPorts, (ports) => `${callee} ${host} ${calleePort} ${ports} accept`),
      ...instances.flatMap(listRangeMatches).map((range) => `${callee} ${host} ${range} accept`),
      `${callee} ${host} ${refuse("node-service")}`,
    ]),
    `oifname "${uplinkInterface}" accept`,
    "ct direction reply accept",
    "drop",
  ];
}

/**
 * A caller that this node knows is told of a wrong port. Any other is dropped without a word: its address may only be on its way here in a
 * view, and TCP then tries again.
 */
function calleeRules(instance: PlannedInstance, { own, settings, allowFrom }: NetworkPlan): readonly string[] {
  const admissions = admissionsOf(instance.groups);
  const published = instance.ports.filter((port) => port.published !== undefined);
  const allowed = instance.ports.filter((port) => port.allowed !== undefined);
  return [
    ...admissions.flatMap((admission) => admissionRules(instance, admission)),
    ...acceptAtAnyPort(instance, `${caller} { ${own.agent}, ${instance.address} }`),
    ...acceptAt(published, `${caller} != 0.0.0.0`),
    ...listRangeMatches(instance).map((range) => `${range} accept`),
    // A wide subnet, such as 10.0.0.0/8, must not open the port to the instances in the range.
    ...filterVersion(4, allowFrom).flatMap((subnet) => acceptAt(allowed, `${caller} != ${settings.range} ${caller} ${subnet}`)),
    ...admissions.map(({ from }) => `${caller} @${groupSet(from)} ${refuse("port-not-declared")}`),
    // This ends an open connection whose caller has lost its access, also while the caller's node has a stale view.
    "ct state established meta l4proto tcp reject with tcp reset",
    "drop",
  ];
}

const listRangeMatches = ({ ranges = [] }: PlannedInstance): readonly string[] =>
  ranges.map(({ protocol, first, last }) => `meta l4proto ${protocol} ct original proto-dst ${first}-${last}`);

function admissionRules(instance: PlannedInstance, { from, access }: Admission): readonly string[] {
  const member = `${caller} @${groupSet(from)}`;
  const routed = instance.ports.filter(({ isRouted }) => isRouted);
  if (access === "routed-ports") return acceptAt(routed, member);
  const scraped = instance.ports.filter(({ hasMetrics }) => hasMetrics === true);
  if (access === "metrics-ports") return acceptAt(scraped, member);
  const ofMember = access === "any-port" ? acceptAtAnyPort(instance, member) : acceptAt(instance.ports, member);
  return [...ofMember, ...acceptAt(instance.ports, `${caller} @${relaySet(from)}`)];
}

/** A task in the host's network has only its declared ports, since any other would be another program's. */
const acceptAtAnyPort = (instance: PlannedInstance, match: string): readonly string[] =>
  instance.link === "host" ? acceptAt(instance.ports, match) : [`${match} accept`];

function acceptAt(ports: readonly PlannedPort[], match: string): readonly string[] {
  const numbers = ports.flatMap(({ protocol, port, aliases }) =>
    [port, ...aliases].map((each) => portText({ protocol, port: each })),
  );
  return ruleWith(numbers, (list) => `${match} ${calleePort} ${list} accept`);
}
