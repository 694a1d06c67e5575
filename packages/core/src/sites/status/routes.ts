import * as Schema from "effect/Schema";
import { Count, named } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { Facts } from "../facts/events.ts";
import { sitePhases } from "./status.ts";

const Numbers = Schema.Record(Schema.String, Count);
export const Samples = Schema.Struct({ agesMs: Numbers, outOfSyncBytes: Numbers });

export const SiteStatusAnswer = named(
  "SiteStatus",
  Schema.Struct({
    index: Count,
    phase: Schema.Literals(sitePhases),
    flags: Schema.Struct({
      degraded: Schema.Boolean,
      upgrading: Schema.Boolean,
      resyncing: Schema.Boolean,
      splitBrain: Schema.Boolean,
    }),
    problems: Schema.Array(Schema.Struct({ node: Schema.String, text: Schema.String })),
    nodes: Schema.Array(Schema.Struct({ name: Schema.String, observeOnly: Schema.Boolean, ...Facts.fields, ...Samples.fields })),
  }),
);
export type SiteStatusAnswer = typeof SiteStatusAnswer.Type;

export const siteStatusRoutes = routeGroup("siteStatus", "This cluster as a site: its phase, bonds, DRBD devices and tools.", {
  get: route({
    method: "GET",
    path: "/v1/site-status",
    roles: readers,
    summary: "The phase, and each node's facts with their ages",
    description:
      "Facts that are old are `{unknown: WHY}`. `agesMs` is by `bonds`, `drbd` and `tool/NAME`, `outOfSyncBytes` by `RESOURCE/VOLUME/PEER`.",
    success: SiteStatusAnswer,
  }),
});
