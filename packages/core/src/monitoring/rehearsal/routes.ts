import * as Schema from "effect/Schema";
import { NullOr, String as Text, Struct } from "effect/Schema";
import { text } from "../../kernel/fields.ts";
import { Count, named } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { availabilities, verdicts } from "./verdicts.ts";

const Outcome = named(
  "RehearsedOutcome",
  Struct({
    /** Or the name of a workload or a volume that belongs to none. */
    application: Text,
    verdict: Schema.Literals(verdicts),
    /** The verdict without regard to data. */
    availability: Schema.Literals(availabilities),
    /** Only if it returns. */
    afterMs: NullOr(Count),
    /** Its availability is unknown, because a service is down before any loss. */
    isDownAlready: Schema.optionalKey(Schema.Literal(true)),
    /** Later writes are lost. Null if nothing is lost, and if a volume has no copy at all. */
    dataSince: NullOr(Count),
    causes: Schema.Array(Text),
    /** The one change that would help most. */
    improvement: NullOr(Text),
  }),
);
export type Outcome = typeof Outcome.Type;

const Loss = named(
  "RehearsedLoss",
  Struct({
    nodes: Schema.Array(Text),
    keepsQuorum: Schema.Boolean,
    /** The worst first. An application that is not listed keeps serving. */
    outcomes: Schema.Array(Outcome),
    notes: Schema.Array(Text),
  }),
);
export type Loss = typeof Loss.Type;

const Rehearsal = named(
  "Rehearsal",
  Struct({
    at: Count,
    applications: Schema.Array(Text),
    losses: Schema.Array(Loss),
    /** The nodes whose loss is unknown, because the limit of one request was reached. */
    untried: Schema.Array(Text),
  }),
);
export type Rehearsal = typeof Rehearsal.Type;

export const rehearsalRoutes = routeGroup("rehearsal", "What the loss of nodes would do.", {
  get: route({
    method: "GET",
    path: "/v1/rehearsal",
    roles: readers,
    summary: "What each application would do if nodes were lost",
    description:
      "`lose` has names of nodes and `LABEL=VALUE`, with commas between them. All these nodes are lost together. Without it, each node " +
      "is tried alone. It asks the nodes for bids, and changes nothing. An application that a loss does not list keeps serving.",
    query: { lose: Schema.optionalKey(text(8_000)) },
    success: Rehearsal,
  }),
});
