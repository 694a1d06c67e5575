/** The routes of nodes' roles. */
import * as Schema from "effect/Schema";
import { agents } from "../../cluster/agent/state.ts";
import { reject } from "../../kernel/command.ts";
import { changedProfile, defaultProfile, profileChange } from "../../kernel/labels.ts";
import { consistency, Count, listQuery, named, nextPage, paging } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { World } from "../../kernel/world.ts";
import { findBundles } from "../catalogue/find.ts";
import { chooseBundleFor } from "./assignment.ts";
import { RoleReport, RoleStep } from "./events.ts";
import { lacksRole, nodeRoles, type NodeRoleRow } from "./state.ts";

const NodeRoleAnswer = named(
  "NodeRole",
  Schema.Struct({
    node: Schema.String,
    role: Schema.String,
    ...RoleReport.fields,
    steps: Schema.Array(RoleStep),
    blocksNewWork: Schema.Boolean,
  }),
);
export type NodeRoleAnswer = typeof NodeRoleAnswer.Type;

const unreported: RoleReport = {
  state: "waiting",
  why: "its agent has not reported on its role",
  installed: null,
  drift: [],
  driftCount: 0,
};

const show = (world: World, node: string, { role, report, steps }: NodeRoleRow): NodeRoleAnswer => ({
  node,
  role,
  ...(report ?? unreported),
  steps,
  blocksNewWork: lacksRole(world, node),
});

export const nodeRoleRoutes = routeGroup("nodeRoles", "The nodes that have a role, and what they have installed.", {
  list: route({
    method: "GET",
    path: "/v1/node-roles",
    roles: readers,
    summary: "The nodes that have a role",
    description: paging,
    query: { ...listQuery, role: Schema.optionalKey(Schema.String) },
    success: named("NodeRoles", Schema.Struct({ index: Count, nodes: Schema.Array(NodeRoleAnswer), ...nextPage })),
    list: {
      name: "nodes",
      tables: [nodeRoles],
      show(rows, node, { query }, world): NodeRoleAnswer | undefined {
        const row = rows.get(nodeRoles, node)?.row;
        if (row === undefined) return undefined;
        const isWanted = query.role === undefined || row.role === query.role;
        return isWanted ? show(world, node, row) : undefined;
      },
    },
  }),
  plan: route({
    method: "POST",
    path: "/v1/node-roles/plan",
    roles: ["operator"],
    summary: "The bundle that a host would pull",
    description:
      "It changes nothing. `reference` is a role; ROLE:VERSION or an id stands for itself. " +
      "The host is the node `node`, or a new one with this class, pool and labels.",
    payload: Schema.Struct({ reference: Schema.String, node: Schema.optional(Schema.String), ...profileChange }),
    success: Schema.Struct({ id: Schema.String }),
    read(world, { payload }) {
      const found = findBundles(world, payload.reference);
      if ("rejected" in found) return found;
      const [{ id, row }] = found;
      // A version or an id stands for itself. Only a bare role leaves a choice.
      if (row.role !== payload.reference) return { id };
      const profile = world.get(agents, payload.node ?? "")?.row.profile ?? changedProfile(defaultProfile, payload);
      const chosen = chooseBundleFor(world, row.role, profile);
      // If no bundle would be offered to this host, the answer is the role's bundle with the highest sequence.
      return { id: chosen ?? id };
    },
  }),
  get: route({
    method: "GET",
    path: "/v1/node-roles/{node}",
    roles: readers,
    summary: "A node's role, the steps of its installation, and its drift",
    params: { node: Schema.String },
    query: consistency,
    success: NodeRoleAnswer,
    read(world, { params: { node } }) {
      const row = world.get(nodeRoles, node)?.row;
      return row === undefined
        ? reject("not_found", `node ${node.slice(0, 64)} has no role`, "see: aether bundle status")
        : show(world, node, row);
    },
  }),
});
