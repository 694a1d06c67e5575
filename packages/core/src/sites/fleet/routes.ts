import * as Schema from "effect/Schema";
import { NullOr, String as Text, Struct } from "effect/Schema";
import { consistency, Count, named, wholeNumber, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { AddSite, addFields, ImportSiteSummary, RemoveSite } from "./commands.ts";
import { Heartbeat } from "./order.ts";
import { Envelope, Summary } from "./statement.ts";

const listedFields = {
  name: Text,
  /** `file`: its last summary was imported. `suspect`: see `conflict`. */
  contact: Schema.Literals(["reporting", "silent", "file", "suspect"]),
  /** The site's own verdict while that is recent, and otherwise `unknown`. */
  health: Text,
  /** When `summary` was last known to be true, by the hub's clock. */
  asOf: NullOr(Count),
  /** How far the site's clock is ahead, where it is known to be wrong by more than a minute. */
  clockOffsetMs: NullOr(Count),
  conflict: NullOr(Text),
  summary: NullOr(Summary),
};
const SiteListed = named("SiteListed", Struct(listedFields));
export type SiteListed = typeof SiteListed.Type;

const SiteShown = named(
  "Site",
  Struct({
    ...listedFields,
    now: Count,
    clusterId: Text,
    auditHead: NullOr(Struct({ index: Count, chain: Text })),
    /** Commands for a person who has access to the site. */
    actions: Schema.Array(Struct({ about: Text, command: Text })),
  }),
);
export type SiteShown = typeof SiteShown.Type;

const params = { name: Text };
const write = { roles: ["operator"], params, success: Written } as const;

export const fleetRoutes = routeGroup("sites", "The sites that report to this cluster, which is their hub.", {
  list: route({
    method: "GET",
    path: "/v1/sites",
    roles: readers,
    summary: "All sites, by name",
    description: "Of a summary's `reasons` only the first.",
    query: consistency,
    success: named("SitesList", Struct({ index: Count, now: Count, sites: Schema.Array(SiteListed) })),
  }),
  get: route({
    method: "GET",
    path: "/v1/sites/{name}",
    roles: readers,
    summary: "One site, with the commands that lead on",
    params,
    query: consistency,
    success: SiteShown,
  }),
  add: route({
    ...write,
    method: "PUT",
    path: "/v1/sites/{name}",
    summary: "Trust the site that has signed this exported summary",
    payload: Struct(addFields),
    command: (_world, request) => AddSite.unparsed(request.params.name, request.payload),
  }),
  import: route({
    ...write,
    method: "POST",
    path: "/v1/sites/{name}/summaries",
    summary: "Take an exported summary of a known site; an old one changes nothing",
    payload: Struct({ envelope: Envelope }),
    command: (_world, request) => ImportSiteSummary.unparsed(request.params.name, request.payload),
  }),
  remove: route({
    ...write,
    method: "DELETE",
    path: "/v1/sites/{name}",
    summary: "Forget a site, and refuse its summaries",
    command: (_world, request) => RemoveSite.unparsed(request.params.name, {}),
  }),
  heartbeats: route({
    method: "GET",
    path: "/v1/peer/sites/heartbeats",
    roles: ["member"],
    summary: "The heartbeats of sites that this member has got since a time of its own clock",
    query: { since: wholeNumber(0, Number.MAX_SAFE_INTEGER) },
    success: Struct({ now: Count, heartbeats: Schema.Array(Heartbeat) }),
  }),
});
