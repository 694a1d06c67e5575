/** The routes of `aether node check`. Checks are no events; an order to fix is one. */
import * as Schema from "effect/Schema";
import { FixSteps } from "../../cluster/agent/events.ts";
import { named } from "../../kernel/route-shapes.ts";
import { route, routeGroup } from "../../kernel/route.ts";
import { checkStates, fixStates } from "./protocol.ts";

const HostCheck = Schema.Struct({
  name: Schema.String,
  state: Schema.Literals(checkStates),
  found: Schema.String,
  remedy: Schema.optionalKey(Schema.String),
  fix: Schema.optionalKey(FixSteps),
});

export const HostReportAnswer = named(
  "HostReport",
  Schema.Struct({
    checks: Schema.Array(HostCheck),
    isComplete: Schema.Boolean,
    fix: Schema.optionalKey(Schema.Struct({ state: Schema.Literals(fixStates), why: Schema.optionalKey(Schema.String) })),
    fault: Schema.optionalKey(Schema.String),
  }),
);
export type HostReportAnswer = typeof HostReportAnswer.Type;

const params = { name: Schema.String };

export const hostCheckRoutes = routeGroup("hostChecks", "What the host of an agent can run, and what it lacks.", {
  check: route({
    method: "POST",
    path: "/v1/nodes/{name}/check",
    roles: ["operator"],
    summary: "Check an agent's host",
    description:
      "`again` begins a new run. Repeat the request without it until `isComplete`. `fault` says why the agent gave no report.",
    params,
    payload: named("HostCheckRequest", Schema.Struct({ again: Schema.Boolean })),
    success: HostReportAnswer,
  }),
  fix: route({
    method: "POST",
    path: "/v1/nodes/{name}/fix",
    roles: ["operator"],
    summary: "Install what the check of a host has proposed",
    description: "Only for admins. `steps` are from the `fix` of checks. Follow it with the route above.",
    params,
    payload: named("HostFixRequest", Schema.Struct({ steps: FixSteps })),
    success: HostReportAnswer,
  }),
});
