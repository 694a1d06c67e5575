import * as Schema from "effect/Schema";
import { consistency, Count, named } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { theCluster } from "../cluster/state.ts";
import { hostRecordFields } from "./events.ts";
import { emptyHostRecord, hostRecords } from "./state.ts";

export const hostRecordRoutes = routeGroup("hostRecord", "What is installed on a cluster's own hosts.", {
  get: route({
    method: "GET",
    path: "/v1/host-record",
    roles: readers,
    summary: "The host of each member, and all installations",
    description: "`revision` is 0 until a command has recorded the hosts.",
    query: consistency,
    success: named("HostRecord", Schema.Struct({ revision: Count, ...hostRecordFields })),
    read: (world) => world.get(hostRecords, theCluster(world)?.id ?? "")?.row ?? emptyHostRecord,
  }),
});
