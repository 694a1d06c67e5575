/** The routes of all nodes of the cluster. Members and agents are separate nouns, and these routes join the two by name. */
import * as Schema from "effect/Schema";
import {
  DrainAgent,
  DrainDeadlineMs,
  DrainWithin,
  DrainWithVolumes,
  ShutDownAgent,
  UndrainAgent,
} from "../../cluster/agent/commands.ts";
import { agents } from "../../cluster/agent/state.ts";
import { nodeFindingsField } from "../../cluster/findings/findings-field.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { text } from "../../kernel/fields.ts";
import { consistency, Count, listQuery, named, nextPage, paging, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { consentFields } from "../../cluster/consent/commands.ts";
import { DrainNode, ShutDownNode, UndrainNode } from "../../cluster/member/commands.ts";
import type { World } from "../../kernel/world.ts";
import { explainHeldDrain, explainVolumeMoves } from "../../scheduling/plan/held-drain.ts";
import { whyDrainWaits } from "../../storage/drbd/drain.ts";
import { joinedMembers, members } from "../../cluster/member/state.ts";
import { contacts } from "../../cluster/member/transitions.ts";
import { poolOf } from "../../workloads/pool/state.ts";
import { isListed, roleChoices } from "./filter.ts";
import { NodeAnswer, showNode } from "./node.ts";
import { describeDeletedMachine } from "../../cluster/member/deleted-machine.ts";
import { observedPublicHost } from "../../cluster/public-address/state.ts";
import { withHost } from "../../kernel/address.ts";
import { volumes, listTiedVolumes } from "../../storage/volume/state.ts";
import { supports, theCluster } from "../../cluster/cluster/state.ts";
import { operatorAddressIn } from "../../config/hosts-settings.ts";
import { RetryInstance } from "../../cluster/cloud-instance/commands.ts";
import { listStandbysOn } from "../../storage/standby/state.ts";
import { whyDrainAwaitsStandby } from "../../storage/standby/maintenance.ts";
import { machineLabelsOf } from "../../cluster/agent/machine-labels.ts";

export const NodesAnswer = named("Nodes", Schema.Struct({ index: Count, nodes: Schema.Array(NodeAnswer), ...nextPage }));
export const DrainRequest = named(
  "DrainRequest",
  Schema.Struct({
    reason: Schema.optionalKey(text(512)),
    deadlineMs: Schema.optionalKey(DrainDeadlineMs),
    keepVolumes: Schema.optionalKey(Schema.Boolean),
  }),
);
export const ShutdownRequest = named(
  "ShutdownRequest",
  Schema.Struct({ force: Schema.optionalKey(Schema.Boolean), reason: Schema.optionalKey(text(512)), ...consentFields }),
);

const params = { name: Schema.String };
const filters = {
  role: Schema.optionalKey(Schema.Literals(roleChoices)),
  class: Schema.optionalKey(Schema.String),
  pool: Schema.optionalKey(Schema.String),
  contact: Schema.optionalKey(Schema.Literals(contacts)),
  label: Schema.optionalKey(Schema.String),
};
const roleOf = (query: { readonly role?: string }): string => query.role ?? "member";

export const rosterRoutes = routeGroup("nodes", "Members and agents, by name.", {
  list: route({
    method: "GET",
    path: "/v1/nodes",
    roles: readers,
    summary: "The members, or the nodes of `role`",
    description: `Agents that have left are not listed. \`label\` is KEY=VALUE or KEY. ${paging}`,
    query: { ...listQuery, ...filters },
    success: NodesAnswer,
    list: {
      name: "nodes",
      tables: [members, agents],
      idsOfFirst: ({ query }) => roleOf(query) === "member",
      show: (rows, name, { query }, world) => {
        const node = inItsPool(world, withMachine(world, showNode(rows, name)));
        const filter = { ...query, role: roleOf(query), labels: query.label === undefined ? [] : [query.label] };
        return node !== undefined && isListed(node, filter) ? { ...node, ...nodeFindingsField(world, name) } : undefined;
      },
    },
  }),
  get: route({
    method: "GET",
    path: "/v1/nodes/{name}",
    roles: readers,
    summary: "One node",
    params,
    query: consistency,
    success: NodeAnswer,
    read: (world, { params: { name }, now }) =>
      withDrainWait(world, inItsPool(world, withMachine(world, showNode(world, name))), now) ??
      reject("not_found", `there is no node ${name}`, "GET /v1/nodes shows what there is (aether node list)"),
  }),
  publicEndpoints: route({
    method: "GET",
    path: "/v1/public-endpoints",
    roles: readers,
    tenants: "own",
    summary: "The members' addresses for clients",
    description:
      "In a cloud, `endpoints` is empty unless the public address of every member is known. " +
      "`peers` are the addresses between the members.",
    success: named(
      "PublicEndpoints",
      Schema.Struct({ endpoints: Schema.Array(Schema.String), peers: Schema.Array(Schema.String) }),
    ),
    read: (world) => ({ endpoints: listPublicEndpoints(world), peers: joinedMembers(world).map(({ address }) => address) }),
  }),
  drain: route({
    method: "POST",
    path: "/v1/nodes/{name}/drain",
    roles: ["operator"],
    summary: "Take a node off duty",
    description:
      "`quorum_at_risk` unless a quorum stays on duty without it. What still runs after `deadlineMs` is stopped. " +
      "Its volumes move with their instances; with `keepVolumes` they stay, and their instances stop.",
    params,
    payload: DrainRequest,
    success: Written,
    readFirst: true,
    command: (world, { params: { name }, payload }) => chooseDrain(world, name, payload),
  }),
  undrain: route({
    method: "POST",
    path: "/v1/nodes/{name}/undrain",
    roles: ["operator"],
    summary: "Put a drained node back on duty",
    params,
    success: Written,
    readFirst: true,
    command: (world, { params: { name } }) => (isOnlyAgent(world, name) ? UndrainAgent : UndrainNode).unparsed(name, {}),
  }),
  retry: route({
    method: "POST",
    path: "/v1/nodes/{name}/retry",
    roles: ["operator"],
    summary: "Let the leader try again to create a node's machine in a cloud",
    params,
    success: Written,
    command: (_world, { params: { name } }) => RetryInstance.unparsed(name, {}),
  }),
  shutdown: route({
    method: "POST",
    path: "/v1/nodes/{name}/shutdown",
    roles: ["operator"],
    summary: "Let a drained node leave and end",
    description:
      "`force`, with a reason, also without a drain. For a member or a cloud machine, `confirmVolumes` must then name each of its volumes.",
    params,
    payload: ShutdownRequest,
    success: Written,
    readFirst: true,
    command: (world, { params: { name }, payload }) =>
      (payload.force === true ? null : drainingAgentRefusal(world, name)) ??
      (isOnlyAgent(world, name) ? ShutDownAgent : ShutDownNode).unparsed(name, payload),
  }),
});

function chooseDrain(world: World, name: string, request: typeof DrainRequest.Type) {
  const { keepVolumes = false, deadlineMs, ...rest } = request;
  const isOrdered = world.get(agents, name)?.row.volumeMoves !== undefined;
  // An empty volume has to move too if its instance saves to it while it stops.
  const hasWatched = world.by(volumes, "kept", name).some(({ row }) => row.isWatched === true);
  const hasData = hasWatched || listTiedVolumes(world, name).length > 0 || listStandbysOn(world, name).length > 0;
  const concernsVolumes = keepVolumes ? isOrdered : hasData;
  if (concernsVolumes && supports(world, "drainedVolumes")) return DrainWithVolumes.unparsed(name, request);
  if (deadlineMs !== undefined) return DrainWithin.unparsed(name, { ...rest, deadlineMs });
  return (isOnlyAgent(world, name) ? DrainAgent : DrainNode).unparsed(name, rest);
}

/**
 * Shows the pool that the node is really in. Its row has the pool that the node itself names, but a pool's selector may put it into
 * another.
 */
const inItsPool = (world: World, node: NodeAnswer | undefined): NodeAnswer | undefined =>
  node?.agent === undefined ? node : { ...node, agent: { ...node.agent, pool: poolOf(world, node.agent) } };

function withMachine(world: World, shown: NodeAnswer | undefined): NodeAnswer | undefined {
  if (shown === undefined) return undefined;
  const machineLabels = machineLabelsOf(world, shown.name);
  const node = { ...shown, ...(machineLabels && { machineLabels }) };
  const deletedMachine = node.contact === "lost" ? describeDeletedMachine(world, node.name) : undefined;
  if (deletedMachine !== undefined) return { ...node, deletedMachine };
  const publicHost = node.left ? undefined : observedPublicHost(world, node.name);
  return publicHost === undefined ? node : { ...node, publicHost };
}

/** All or none, because a client forgets the addresses that the list lacks. */
function listPublicEndpoints(world: World): readonly string[] {
  const cluster = theCluster(world)?.row;
  if (cluster?.provider === "hosts")
    return joinedMembers(world).map(({ address }) => operatorAddressIn(cluster.configuration, address) ?? address);
  const endpoints: string[] = [];
  for (const { name, address } of joinedMembers(world)) {
    const publicHost = observedPublicHost(world, name);
    if (publicHost === undefined) return [];
    endpoints.push(withHost(address, publicHost));
  }
  return endpoints;
}

function withDrainWait(world: World, node: NodeAnswer | undefined, now: number): NodeAnswer | undefined {
  if (node?.agent === undefined || world.get(agents, node.name)?.row.evacuating !== true) return node;
  const drainWaits =
    explainHeldDrain(world, node.name, now) ??
    whyDrainWaits(world, node.name) ??
    whyDrainAwaitsStandby(world, node.name) ??
    explainVolumeMoves(world, node.name);
  return drainWaits === null ? node : { ...node, agent: { ...node.agent, drainWaits } };
}

/** A node with both roles gets the member's command, because its agent follows that member's duty (agent/controller.ts). */
const isOnlyAgent = (world: World, name: string): boolean => showNode(world, name)?.member === 0;

/** Refuses to shut down a drained member whose agent still drains. The member's own rule would allow it, since it does not see the agent. */
function drainingAgentRefusal(world: World, name: string): Rejection | null {
  if (world.get(members, name)?.row.duty !== "decommissioned" || showNode(world, name)?.duty !== "draining") return null;
  return reject(
    "illegal_transition",
    `the agent of node ${name} is draining`,
    `wait for it: aether node drain ${name}; or add --force --reason TEXT`,
  );
}
