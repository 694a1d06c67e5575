import * as Schema from "effect/Schema";
import { text } from "../../kernel/fields.ts";
import { consistency, Count, listQuery, named, nextPage, paging } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { listFindings } from "./list.ts";
import { FindingShown, OutageShown } from "./shapes.ts";
import { maySeeThing } from "./visibility.ts";
import { findOutage, isAffectedBy, needsVolume } from "../../delivery/application/outage.ts";
import { servingStates } from "../../delivery/application/serving.ts";
import { services } from "../../delivery/application/state.ts";
import { workloads } from "../../workloads/workload/state.ts";

/** Of one request. The other services are judged by their instances and routes alone. */
export const visitedServicesMax = 100;

const AskedPage = Schema.Struct({
  service: Schema.String,
  host: Schema.String,
  path: Schema.String,
  status: Schema.NullOr(Count),
});

export const findingRoutes = routeGroup("findings", "What is wrong, whom it harms, and what to do.", {
  list: route({
    method: "GET",
    path: "/v1/findings",
    roles: readers,
    tenants: "own",
    summary: "The findings, in the order of their effect",
    description: "Lost data comes first, then visitors, lost redundancy and the rest. Findings with one cause stand together.",
    query: consistency,
    success: named("Findings", Schema.Struct({ index: Count, findings: Schema.Array(FindingShown) })),
    read: (world, { index, caller }) => ({ index, findings: listFindings(world, caller) }),
  }),
  serving: route({
    method: "GET",
    path: "/v1/serving",
    roles: readers,
    tenants: "own",
    summary: "Whether applications serve, by their instances, their routes and the answers that visitors get",
    description:
      "`volumes` and `workloads` are ids with commas between them, and stand for their whole applications. Without these and " +
      "`application`, it is about all that you may see. The entrances watch the visitors for up to 2 s. If none comes, they ask for " +
      "the front page of each route (`askedPages`). `visit=false` leaves both out, and `visit=front-page` the watch. " +
      "Visitors who have failed since the application's last change count until one is served. " +
      "After a change, `untriedPaths` has a path at which they have failed. No visitor's request is repeated. " +
      "`visit=recent` goes by the requests of the last minutes instead, as the cluster's health does. " +
      `At most ${visitedServicesMax} services are visited.`,
    query: {
      application: Schema.optionalKey(text(200)),
      volumes: Schema.optionalKey(text(8_000)),
      workloads: Schema.optionalKey(text(8_000)),
      visit: Schema.optionalKey(Schema.Literals(["true", "false", "front-page", "recent"])),
    },
    success: named(
      "Serving",
      Schema.Struct({
        index: Count,
        state: Schema.Literals(servingStates),
        outages: Schema.Array(OutageShown),
        askedPages: Schema.optionalKey(Schema.Array(AskedPage)),
        untriedPaths: Schema.optionalKey(Schema.Array(Schema.Struct({ name: Schema.String, path: Schema.String }))),
      }),
    ),
  }),
  outages: route({
    method: "GET",
    path: "/v1/findings/outages",
    roles: readers,
    tenants: "own",
    summary: "For each service and workload, the first finding that keeps it from serving at this moment",
    description:
      "It waits for no rule's time, and also lists what is only starting. " +
      `With \`volume\`, only the users of that volume and the rest of their application. ${paging}`,
    query: { ...listQuery, volume: Schema.optionalKey(Schema.String) },
    success: named("Outages", Schema.Struct({ index: Count, outages: Schema.Array(OutageShown), ...nextPage })),
    list: {
      name: "outages",
      tables: [services, workloads],
      show: (_rows, id, { caller, query, now }, world): typeof OutageShown.Type | undefined => {
        if (!maySeeThing(world, caller, { noun: services.name, id })) return undefined;
        if (query.volume === undefined) return findOutage(world, id, now);
        const outage = isAffectedBy(world, id, query.volume) ? findOutage(world, id, now) : undefined;
        return outage && { ...outage, needsVolume: needsVolume(world, id, query.volume) };
      },
    },
  }),
});
