/** The routes of the grants of host access. */
import * as Schema from "effect/Schema";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { GrantHostAccess, RevokeHostAccess } from "./commands.ts";
import { HostGrant } from "./events.ts";
import { hostGrants } from "./state.ts";

const change = {
  method: "POST",
  roles: ["operator"],
  params: { name: Schema.String },
  payload: HostGrant,
  success: Written,
} as const;
const grants = Schema.Array(Schema.Struct({ application: Schema.String, ...HostGrant.fields }));

export const hostGrantRoutes = routeGroup("hostGrants", "What of their nodes the containers of an application may have.", {
  list: route({
    method: "GET",
    path: "/v1/host-grants",
    roles: readers,
    summary: "The applications that have host access",
    query: consistency,
    success: named("HostGrants", Schema.Struct({ index: Count, grants })),
    read: (world, { index }) => ({
      index,
      grants: Array.from(world.all(hostGrants), ({ id, row }) => ({ application: id, access: row.access })),
    }),
  }),
  grant: route({
    ...change,
    path: "/v1/host-grants/{name}/grant",
    summary: "Add to an application's host access",
    command: (_world, { params, payload }) => GrantHostAccess.unparsed(params.name, payload),
  }),
  revoke: route({
    ...change,
    path: "/v1/host-grants/{name}/revoke",
    summary: "Take host access away, and stop the instances that have it",
    command: (_world, { params, payload }) => RevokeHostAccess.unparsed(params.name, payload),
  }),
});
