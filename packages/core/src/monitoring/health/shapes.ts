/** The verdict: how the cluster is, why, and what to do. */
import * as Schema from "effect/Schema";
import { NullOr, String as Text, Struct } from "effect/Schema";
import { statement } from "../alert/events.ts";
import { findingFields, Thing } from "../alert/shapes.ts";
import { Count, named } from "../../kernel/route-shapes.ts";

export const Reason = named(
  "HealthReason",
  Struct({
    rule: Text,
    ...statement,
    ...findingFields,
    /** Where a reason stands for many alerts, `thing` and `next` are those of the first. */
    thing: Thing,
    /** The id or pattern to acknowledge or silence. Null for what the member sees itself, ahead of any alert. */
    alert: NullOr(Text),
    count: Count,
    since: NullOr(Count),
    acknowledged: Schema.Boolean,
  }),
);
export type Reason = typeof Reason.Type;

export const Verdict = named(
  "Verdict",
  Struct({
    index: Count,
    cluster: Text,
    /** The member that gives this verdict. */
    member: NullOr(Text),
    /** `down`: no quorum is seen, and the other reasons may be out of date. */
    status: Schema.Literals(["healthy", "warning", "critical", "down"]),
    headline: Text,
    leader: NullOr(Text),
    quorum: Struct({ voters: Count, needed: Count, answering: Count, holds: Schema.Boolean }),
    /** In the order of their effect, and those with one cause together. Silenced alerts are left out. */
    reasons: Schema.Array(Reason),
    /** Subjects with an alert that fires. */
    alerts: Struct({ critical: Count, warning: Count, silenced: Count }),
    /** Worth knowing, and no reason for another status. Absent when there is none. */
    notes: Schema.optionalKey(Schema.Array(Text)),
  }),
);
export type Verdict = typeof Verdict.Type;
