/**
 * When the private network's keys of the cluster file may change (docs/internals/network.md). A change is refused
 * if it would cut off something that runs.
 */
import { agents } from "../../cluster/agent/state.ts";
import { networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { keepOmittedKeys } from "../../config/default-keys.ts";
import { networkDefaults, networkSectionIn } from "../../config/network-settings.ts";
import { services } from "../../delivery/application/state.ts";
import { entrances } from "../../delivery/ingress/state.ts";
import type { Routing } from "../../delivery/routing/spec.ts";
import { routings } from "../../delivery/routing/state.ts";
import { reject, type Rejection, type Decision } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { placements, type Placement, instanceOf } from "../../workloads/placement/state.ts";
import { needsPeerAddress } from "../../workloads/spec/peers.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { findNetworkKey, needsPrivateNetwork } from "../../workloads/spec/private-network.ts";
import { templateAt, workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { addressOf, networkAddresses } from "../address/state.ts";
import { networkNodes, routerOf } from "../node/state.ts";
import { closedPortFinder } from "./closed-routing.ts";
import type { Proposal } from "../../kernel/guard.ts";

/** An open entrance may still change its settings. */
export function guardEntranceReach({ world, command, decision }: Proposal): Decision {
  if (networkSettingsOf(world)?.mode !== "enforcing") return decision;
  const node = command.id;
  const lack = world.get(entrances, node)?.row.closing === false ? undefined : findRouterLack(world, node);
  if (lack === undefined) return decision;
  const message = `an entrance on ${node} would reach no instance, because that node is not in the private network: ${lack}`;
  return reject("conflict", message, "fix that, or choose another node: aether network");
}

/** Undefined also before the node's first report, since a new member opens its entrance at once. */
function findRouterLack(world: World, node: string): string | undefined {
  const report = world.get(networkNodes, node)?.row.report?.state;
  return report?.state === "unavailable" ? report.why : undefined;
}

export function guardRoutedPorts({ world, command, decision }: Proposal): Decision {
  if (networkSettingsOf(world)?.mode !== "enforcing") return decision;
  const closed = closedPortFinder(world)(command["routing"] as Routing);
  if (closed === undefined) return decision;
  const hint = "give the service a route in its blueprint, or publish the port with private = false";
  return reject("conflict", `the routing leads to ${closed}, which the private network closes to entrances`, hint);
}

export function guardNetworkSettings({ world, command, decision }: Proposal): Decision {
  if (decision.events.length === 0) return decision;
  const inForce = theCluster(world)?.row.configuration;
  return changeRefusal(world, keysIn(inForce), keysIn(keepOmittedKeys(command["configuration"], inForce))) ?? decision;
}

const keysIn = (configuration: unknown) => ({ mode: "off", ...networkDefaults, ...networkSectionIn(configuration) });
type Keys = ReturnType<typeof keysIn>;

function changeRefusal(world: World, now: Keys, wanted: Keys): Rejection | null {
  const moved = (["range", "port"] as const).find((key) => now[key] !== wanted[key]);
  const isInUse = world.count(networkNodes) + world.countBy(networkAddresses, "state", "used") > 0;
  if (moved !== undefined && (now.mode !== "off" || isInUse))
    return reject("conflict", `network.${moved} cannot change while the private network is in use`, 'first apply mode = "off"');
  if (now.mode === wanted.mode || wanted.mode === "counting") return null;
  if (wanted.mode === "off") return offRefusal(world);
  if (now.mode === "counting") return enforceRefusal(world);
  if (livePlacements(world).length === 0) return null;
  const message = "workloads are running, and the private network would refuse the connections that their files do not declare";
  return reject("conflict", message, "count those first: aether network count");
}

const isPeerGroup = (template: Template | undefined): boolean => template !== undefined && needsPeerAddress(template);

function offRefusal(world: World): Rejection | null {
  const specs = [...world.all(workloads)].flatMap(({ id, row }) => {
    const key = isRemoved(row.wanted) ? undefined : findNetworkKey(row.spec);
    return key === undefined ? [] : [`${id} has ${key}`];
  });
  if (specs.length > 0)
    return reject("conflict", `the private network is needed: ${listSome(specs)}`, "take those keys out of the files first");
  const attached = livePlacements(world).filter(({ row }) => (row.report?.state.link ?? "host") !== "host");
  if (attached.length === 0) return null;
  // A restart would give these an interface again.
  const group = attached.map(({ row }) => row.workload).find((id) => isPeerGroup(world.get(workloads, id)?.row.spec.template));
  if (group !== undefined)
    return reject(
      "conflict",
      `the private network is needed: ${group} has [peers]`,
      "give each of its ports host = NUMBER first, which opens them to everybody",
    );
  const message = `instances have interfaces in the private network: ${listSome(attached.map(({ id }) => instanceOf(id)))}`;
  return reject("conflict", message, "run aether network count, and then for each: aether workload restart NAME");
}

function enforceRefusal(world: World): Rejection | null {
  const obstacles = findEnforcementObstacles(world);
  if (obstacles.length === 0) return null;
  return reject("conflict", `enforcing would cut off traffic: ${listSome(obstacles)}`, "see: aether network");
}

/** Each is a clause, such as "node a1 has no router". */
export function findEnforcementObstacles(world: World): readonly string[] {
  const stateOf = (node: string) => world.get(networkNodes, node)?.row.report?.state.state;
  const inside = livePlacements(world).filter((placement) => needsRouter(world, placement));
  const nodes = new Set([...inside.map(({ row }) => row.node), ...Array.from(world.all(entrances), ({ id }) => id)]);
  const withoutRouter = [...nodes].filter((node) => stateOf(node) !== "ready" && stateOf(node) !== "loopback");
  const withoutAddress = inside.filter(({ id, row }) => stateOf(row.node) === "ready" && addressOf(world, id) === undefined);
  // A path to a node that is down is broken in every mode.
  const paths = world.by(networkNodes, "has", "broken-path").flatMap(({ id, row }) => {
    const peers = (routerOf(row)?.brokenPaths ?? []).map(({ peer }) => peer);
    return peers.filter((peer) => isPresent(world, id) && isPresent(world, peer)).map((peer) => `${id} does not reach ${peer}`);
  });
  return [
    ...withoutRouter.map((node) => `node ${node} has no router`),
    ...withoutAddress.map(({ id }) => `${instanceOf(id)} has no address`),
    ...paths,
    ...findClosedRoutings(world),
  ];
}

/** A service's own routing follows its releases. */
function findClosedRoutings(world: World): readonly string[] {
  const ofPrograms = [...world.all(routings)].filter(({ id }) => world.get(services, id) === undefined);
  if (ofPrograms.length === 0) return [];
  const findClosedPort = closedPortFinder(world);
  return ofPrograms.flatMap(({ id, row }) => {
    const closed = findClosedPort(row.routing);
    return closed === undefined ? [] : `the routing ${id} leads to ${closed}`;
  });
}

const isPresent = (world: World, node: string): boolean =>
  world.get(networkNodes, node) !== undefined && world.get(agents, node)?.row.contact !== "lost";

function needsRouter(world: World, { row }: Placement): boolean {
  const workload = world.get(workloads, row.workload)?.row;
  const template = workload && templateAt(workload, row.revision);
  return workload !== undefined && template !== undefined && needsPrivateNetwork({ ...workload.spec, template });
}

const livePlacements = (world: World): readonly Placement[] => [...world.all(placements)].filter(({ row }) => row.ended === null);

const listedMax = 5;

function listSome(items: readonly string[]): string {
  const listed = items.toSorted().slice(0, listedMax).join(", ");
  return items.length > listedMax ? `${listed}, and ${items.length - listedMax} more` : listed;
}
