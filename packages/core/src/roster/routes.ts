/** The routes of all nodes of the cluster. They stand above the nouns that store nodes. */
import * as Schema from "effect/Schema";
import { reject } from "../kernel/command.ts";
import { text } from "../kernel/fields.ts";
import { consistency, Count, listQuery, named, nextPage, paging, Written } from "../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../kernel/route.ts";
import { DrainNode, ShutDownNode, UndrainNode } from "../node/commands.ts";
import type { World } from "../kernel/world.ts";
import { members } from "../node/state.ts";
import { contacts, duties } from "../node/transitions.ts";

export const NodeAnswer = named(
  "Node",
  Schema.Struct({
    name: Schema.String,
    member: Count,
    address: Schema.NullOr(Schema.String),
    duty: Schema.Literals(duties),
    contact: Schema.Literals(contacts),
    left: Schema.Boolean,
    retired: Schema.Array(Schema.Struct({ member: Count, why: Schema.String })),
    reason: Schema.String,
    version: Count,
    index: Count,
    at: Count,
  }),
);

export const NodesAnswer = named("Nodes", Schema.Struct({ index: Count, nodes: Schema.Array(NodeAnswer), ...nextPage }));
export const DrainRequest = named("DrainRequest", Schema.Struct({ reason: Schema.optionalKey(text(512)) }));
export const ShutdownRequest = named(
  "ShutdownRequest",
  Schema.Struct({ force: Schema.optionalKey(Schema.Boolean), reason: Schema.optionalKey(text(512)) }),
);

const params = { name: Schema.String };

export const rosterRoutes = routeGroup("nodes", "Running daemons, by name.", {
  list: route({
    method: "GET",
    path: "/v1/nodes",
    roles: readers,
    summary: "All nodes",
    description: paging,
    query: listQuery,
    success: NodesAnswer,
    list: { name: "nodes", tables: [members], show: showNode },
  }),
  get: route({
    method: "GET",
    path: "/v1/nodes/{name}",
    roles: readers,
    summary: "One node",
    params,
    query: consistency,
    success: NodeAnswer,
    read: (world, { params: { name } }) =>
      showNode(world, name) ??
      reject("not_found", `there is no node ${name}`, "GET /v1/nodes shows what there is (aether node list)"),
  }),
  drain: route({
    method: "POST",
    path: "/v1/nodes/{name}/drain",
    roles: ["operator"],
    summary: "Take a node off duty",
    description: "`quorum_at_risk` unless a quorum stays on duty without it.",
    params,
    payload: DrainRequest,
    success: Written,
    command: (_world, { params: { name }, payload }) => DrainNode.unparsed(name, payload),
  }),
  undrain: route({
    method: "POST",
    path: "/v1/nodes/{name}/undrain",
    roles: ["operator"],
    summary: "Put a drained node back on duty",
    params,
    success: Written,
    command: (_world, { params: { name } }) => UndrainNode.unparsed(name, {}),
  }),
  shutdown: route({
    method: "POST",
    path: "/v1/nodes/{name}/shutdown",
    roles: ["operator"],
    summary: "Let a drained node leave and end",
    description: "`force`, with a reason, also without a drain.",
    params,
    payload: ShutdownRequest,
    success: Written,
    command: (_world, { params: { name }, payload }) => ShutDownNode.unparsed(name, payload),
  }),
});

function showNode(world: Pick<World, "get">, name: string): typeof NodeAnswer.Type | undefined {
  const stored = world.get(members, name);
  return stored && { ...stored.row, version: stored.version, index: stored.index, at: stored.at };
}
