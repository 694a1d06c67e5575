/** The rules of entrances: which node may be opened as one, with which settings, and when a closing one is surely closed. */
import { agents, agentLifecycle } from "../../cluster/agent/state.ts";
import { cloudInstances } from "../../cluster/cloud-instance/state.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { isNewer } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { routings } from "../routing/state.ts";
import { CloseEntrance, OpenEntrance, ReportEntrance } from "./commands.ts";
import { EntranceClosed, EntranceCloseOrdered, EntranceOpened, EntranceReported } from "./events.ts";
import { proxyOf } from "./proxy-kind.ts";
import { distrustsItsBalancer, trustReason, type EntranceSettings } from "./settings.ts";
import { entrances, entrancesMax, mayServe } from "./state.ts";
import { hiddenVisitorRefusal, trustedByEntrance } from "./hidden-visitors.ts";

export const entranceRules = [
  OpenEntrance.decidedBy((world, { id, settings }) => {
    const row = world.get(entrances, id)?.row;
    if (row?.closing === false && isSameJson(row.settings, settings)) return { events: [] };
    if (row === undefined && world.count(entrances) >= entrancesMax)
      return reject("too_many", `the cluster has ${entrancesMax} entrances`, "close one first: aether ingress close NODE");
    return (
      unfitNode(world, id) ??
      unfitForBalancers(world, id, settings) ??
      unfitTrust(world, id, settings) ??
      unfitProxy(world, id, settings) ??
      unfitSettings(world, id, settings) ?? {
        events: [EntranceOpened.of(id, { settings, ...(includesIpv6(world, id, settings) && { ipv6: true }) })],
      }
    );
  }),
  CloseEntrance.decidedBy((world, { id }) => {
    const row = world.get(entrances, id)?.row;
    if (row === undefined) return reject("not_found", `node ${id} is no entrance`, "see: aether ingress list");
    // A proxy that may still serve is ordered to close, and its receipt ends the row. Any other entrance is closed at once.
    if (!mayServe(world, id)) return { events: [EntranceClosed.of(id, {})] };
    return { events: row.closing ? [] : [EntranceCloseOrdered.of(id, {})] };
  }),
  ReportEntrance.decidedBy((world, { id, stamp, state }, { actor }) => {
    const row = world.get(entrances, id)?.row;
    const agent = world.get(agents, id)?.row;
    if (row === undefined || actor.name !== id) return reject("forbidden", `agent ${actor.name} is not the entrance ${id}`);
    if (!isNewer(stamp, row.report?.stamp)) return reject("stale", `entrance ${id} has a newer receipt`);
    if (state.phase !== "closed") return { events: [EntranceReported.of(id, { stamp, state })] };
    if (!row.closing) return reject("stale", `entrance ${id} was opened again`);
    // During a handover, or if the report is from another boot than the agent's newest, a proxy may still run under this name.
    if (agent?.handover !== null || agent.report?.stamp.boot !== stamp.boot)
      return reject("not_ready", `another boot of node ${id} may still serve`);
    return { events: [EntranceClosed.of(id, {})] };
  }),
];

/** A stored entrance on 0.0.0.0 may serve IPv4 alone, and a firewall may have rules only for that. A change of its other settings keeps it so. */
function includesIpv6(world: World, id: string, { address }: EntranceSettings): boolean {
  if (address !== "0.0.0.0") return false;
  const row = world.get(entrances, id)?.row;
  return row?.settings.address !== address || row.ipv6 === true;
}

function unfitNode(world: World, id: string): Rejection | undefined {
  const agent = world.get(agents, id)?.row;
  if (agent === undefined || agentLifecycle(agent) !== "active")
    return reject("not_found", `there is no node ${id} with an agent`, "see: aether node list");
  return undefined;
}

const unfitForBalancers = (world: World, id: string, { loadBalancers = [] }: EntranceSettings): Rejection | undefined =>
  loadBalancers.length > 0 && world.get(cloudInstances, id) === undefined
    ? reject("conflict", `${id} is no machine that this cluster has made in a cloud`, "leave out --load-balancer")
    : undefined;

/** An entrance may trust too little, or too much. */
export const unfitTrust = (world: World, id: string, settings: EntranceSettings): Rejection | undefined =>
  unfitForCloudTls(world, id, settings) ??
  hiddenVisitorRefusal(theCluster(world)?.row.configuration, [trustedByEntrance(id, settings)]);

export function unfitForCloudTls(world: World, id: string, settings: EntranceSettings): Rejection | undefined {
  if (!distrustsItsBalancer(settings) || world.countBy(routings, "needs", "cloud") === 0) return undefined;
  const message = `a route has tls = "cloud", so the entrance ${id} must trust its load balancer, ${trustReason}`;
  return reject("conflict", message, "add --trusted-proxy with the load balancer's network");
}

/** Refuses an entrance whose proxy could not serve its own settings or the existing routes. Every entrance serves every route. */
function unfitProxy(world: World, id: string, settings: EntranceSettings): Rejection | undefined {
  const { proxyProtocol, trustedProxies = [] } = settings;
  // Whoever may send a PROXY protocol header can claim any client address.
  if (proxyProtocol === true && trustedProxies.length === 0)
    return reject("invalid", "the PROXY protocol is taken only from trusted proxies", "add --trusted-proxy NETWORK");
  const [http2Routing] = world
    .by(routings, "needs", "haproxy")
    .map((routing) => routing.id)
    .toSorted();
  const needsHaproxy =
    proxyProtocol === true ? "the PROXY protocol" : http2Routing && `gRPC or HTTP/2 to the instances of ${http2Routing}`;
  const row = world.get(entrances, id)?.row;
  const proxy = proxyOf(world, { ...row, settings });
  const runs = proxy === "auto" ? row?.report?.state.proxy : proxy;
  return runs === "builtin" && needsHaproxy !== undefined
    ? reject("conflict", `the built-in proxy cannot serve ${needsHaproxy}`, `install HAProxy on ${id}, and give --proxy haproxy`)
    : undefined;
}

function unfitSettings(
  world: World,
  id: string,
  { address, httpPort, httpsPort, virtual }: EntranceSettings,
): Rejection | undefined {
  if (httpPort === httpsPort) return reject("invalid", `HTTP and HTTPS cannot share port ${httpPort}`, "choose two ports");
  const taken = [httpPort, httpsPort].find((port) => world.countBy(routings, "port", String(port)) > 0);
  if (taken !== undefined) return reject("conflict", `a TCP route has port ${taken}`, "see: aether ingress route list");
  if (virtual === undefined) return undefined;
  if (address !== "0.0.0.0" && address !== "::")
    return reject("invalid", "an entrance with a virtual address must listen on all addresses", "leave out --address");
  const others = [...world.all(entrances)].flatMap((other) => (other.id === id ? [] : (other.row.settings.virtual ?? [])));
  // Entrances that share a virtual address must share its VRRP router id, and no other address may have that id.
  const clash = others.find((other) => (other.address === virtual.address) !== (other.routerId === virtual.routerId));
  return (
    clash &&
    reject(
      "conflict",
      `the virtual address ${clash.address} has router id ${clash.routerId}`,
      "give each address one --router-id of its own",
    )
  );
}
