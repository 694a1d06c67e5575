/** The answer of `aether why`, as the API gives it. */
import * as Schema from "effect/Schema";
import { NullOr, String as Text, Struct } from "effect/Schema";
import { Count, named } from "../../kernel/route-shapes.ts";
import { LastLinesShown } from "../../workloads/placement/failure.ts";

export const Link = named(
  "WhyLink",
  Struct({
    /** The word that joins it to the link before. The first link of a chain is the symptom. */
    relation: Schema.Literals(["symptom", "because", "by", "coincidence"]),
    text: Text,
    /** NOUN/ID, as `aether cluster history` takes it. */
    thing: Text,
    /** Both are null where no entry of the log holds it. */
    at: NullOr(Count),
    index: NullOr(Count),
    /** `at` comes from requests that are counted at intervals, so it may be off by some seconds. */
    isRough: Schema.optionalKey(Schema.Literal(true)),
  }),
);
export type Link = typeof Link.Type;

export const Why = named(
  "Why",
  Struct({
    index: Count,
    /** KIND/NAME of what was explained. */
    subject: Text,
    /** How the chain ends: at a `change` that somebody has made, or at a `fault` such as a dead node. `none`: nothing is wrong. */
    cause: Schema.Literals(["change", "fault", "unknown", "none"]),
    /** Whether the log proves each link, or one is only the likeliest. Absent if no cause is named. */
    certainty: Schema.optionalKey(Schema.Literals(["proven", "likely"])),
    /** Where to search if no cause is proven. */
    note: Schema.optionalKey(Text),
    chain: Schema.Array(Link),
    lastLines: NullOr(LastLinesShown),
    /** The command that takes the change back. */
    undo: NullOr(Text),
    /** What to do where there is nothing to take back. */
    next: NullOr(Text),
    /** What has happened nearby at about that time, the newest first. The log does not show that it is a cause. Empty if one is proven. */
    coincidences: Schema.Array(Link),
    /** What else is wrong with it. */
    others: Schema.Array(Link),
    /** The oldest entry that was read, if the log before it is compacted or too long. */
    readFrom: NullOr(Struct({ index: Count, at: Count })),
  }),
);
export type Why = typeof Why.Type;
