import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { Envelope } from "../fleet/statement.ts";
import { ConnectHub, DisconnectHub } from "./commands.ts";
import { hubFields } from "./events.ts";
import { hubId, hubs } from "./state.ts";

const path = "/v1/site/hub";

export const noHub = reject("not_found", "this site reports to no hub", "see: aether site connect --help");

export const hubRoutes = routeGroup("siteHub", "The hub that this site reports to.", {
  get: route({
    method: "GET",
    path,
    roles: readers,
    summary: "The hub's addresses, and whether summaries arrive there",
    query: consistency,
    success: named(
      "SiteHub",
      Schema.Struct({
        addresses: Schema.Array(Schema.String),
        state: Schema.Literals(["connecting", "reporting", "failing"]),
        fault: Schema.String,
        since: Count,
      }),
    ),
    read(world) {
      const stored = world.get(hubs, hubId);
      if (stored === undefined) return noHub;
      const { addresses, delivery } = stored.row;
      if (delivery === null) return { addresses, state: "connecting", fault: "", since: stored.at } as const;
      return {
        addresses,
        state: delivery.fault === "" ? "reporting" : "failing",
        fault: delivery.fault,
        since: delivery.since,
      } as const;
    },
  }),
  connect: route({
    method: "PUT",
    path,
    roles: ["operator"],
    summary: "Report to the hub that has this CA",
    payload: Schema.Struct(hubFields),
    success: Written,
    command: (_world, request) => ConnectHub.unparsed(hubId, request.payload),
  }),
  disconnect: route({
    method: "DELETE",
    path,
    roles: ["operator"],
    summary: "Stop reporting",
    success: Written,
    command: () => DisconnectHub.unparsed(hubId, {}),
  }),
  export: route({
    method: "GET",
    path: "/v1/site/summary",
    roles: readers,
    summary: "This site's signed summary, to be carried to a hub",
    success: Envelope,
  }),
});
