/** Findings as the API shows them. */
import * as Schema from "effect/Schema";
import { NullOr, String as Text, Struct } from "effect/Schema";
import { Count, named } from "../../kernel/route-shapes.ts";
import { Cause } from "../alert/cause.ts";
import { Effect } from "../alert/events.ts";
import { Severity } from "../../kernel/finding-shapes.ts";
import { RemedyShown, Thing } from "../alert/shapes.ts";

export const FindingShown = named(
  "Finding",
  Struct({
    /** RULE:SUBJECT, which is also the id of its alert. */
    id: Text,
    rule: Text,
    thing: Thing,
    /** `pending`: it holds now, but has not lasted for its rule's time. */
    state: Schema.Literals(["pending", "firing"]),
    /** When it began. Null while it is pending. */
    onset: NullOr(Count),
    effect: Effect,
    severity: Severity,
    summary: Text,
    /** The first keeps the data and serves again. */
    remedies: Schema.Array(RemedyShown),
    needsPerson: Schema.Boolean,
    /** Findings with one cause have the same origin. */
    origin: Text,
    cause: NullOr(Cause),
    silenced: Schema.Boolean,
    acknowledged: Schema.Boolean,
    /** 1, or the number of an overflow's subjects. */
    count: Count,
  }),
);
export type FindingShown = typeof FindingShown.Type;

export const OutageShown = named(
  "Outage",
  Struct({
    id: Text,
    name: Text,
    application: NullOr(Text),
    needsVolume: Schema.optionalKey(Schema.Boolean),
    rule: Schema.optionalKey(Text),
    /** Its instances are on silent nodes, and may still run. */
    isUnheard: Schema.optionalKey(Schema.Literal(true)),
    why: Text,
    command: Text,
    outlook: Schema.Literals(["starting", "failing", "lasting", "blocked"]),
  }),
);
