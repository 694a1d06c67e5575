/** The routes that remove roles from hosts. */
import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import { consistency, Count, listQuery, named, nextPage, paging, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { removalFields, RemoveNodeRole } from "./commands.ts";
import { RemovalReport } from "./events.ts";
import { roleRemovals, type RoleRemovalRow } from "./state.ts";

const RoleRemovalAnswer = named(
  "RoleRemoval",
  Schema.Struct({ node: Schema.String, role: Schema.String, ...RemovalReport.fields }),
);
export type RoleRemovalAnswer = typeof RoleRemovalAnswer.Type;

const unreported: RemovalReport = {
  state: "removing",
  why: "its agent has not reported yet",
  kept: [],
};

const show = (node: string, { role, report }: RoleRemovalRow): RoleRemovalAnswer => ({ node, role, ...(report ?? unreported) });

const path = "/v1/role-removals/{node}";
const params = { node: Schema.String };

export const roleRemovalRoutes = routeGroup("roleRemovals", "The removal of roles from hosts.", {
  list: route({
    method: "GET",
    path: "/v1/role-removals",
    roles: readers,
    summary: "The nodes whose role is being removed, or was",
    description: paging,
    query: listQuery,
    success: named("RoleRemovals", Schema.Struct({ index: Count, removals: Schema.Array(RoleRemovalAnswer), ...nextPage })),
    list: {
      name: "removals",
      tables: [roleRemovals],
      show(rows, node): RoleRemovalAnswer | undefined {
        const row = rows.get(roleRemovals, node)?.row;
        return row && show(node, row);
      },
    },
  }),
  get: route({
    method: "GET",
    path,
    roles: readers,
    summary: "How far a removal is, and what stays on the host",
    params,
    query: consistency,
    success: RoleRemovalAnswer,
    read(world, { params: { node } }) {
      const row = world.get(roleRemovals, node)?.row;
      if (row !== undefined) return show(node, row);
      return reject("not_found", `no role is being removed from node ${node.slice(0, 64)}`, "see: aether bundle status");
    },
  }),
  request: route({
    method: "PUT",
    path,
    roles: ["operator"],
    summary: "Take a role from a node, and remove its bundle from the host",
    params,
    payload: Schema.Struct(removalFields),
    success: Written,
    command: (_world, { params: { node }, payload }) => RemoveNodeRole.unparsed(node, payload),
  }),
});
