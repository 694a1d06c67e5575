/** The answer of `aether diff --from`, as the API gives it. */
import * as Schema from "effect/Schema";
import { NullOr, String as Text, Struct } from "effect/Schema";
import { Count, named } from "../../kernel/route-shapes.ts";

const Moment = Struct({ index: Count, at: Count });

export const ChangedThing = named(
  "ChangedThing",
  Struct({
    noun: Text,
    id: Text,
    /** As a person would type it. */
    name: Text,
    action: Schema.Literals(["add", "change", "remove"]),
    /** The first of `keyCount`. Null: the key is not there. */
    keys: Schema.Array(Struct({ key: Text, before: NullOr(Text), after: NullOr(Text) })),
    keyCount: Count,
    /** The last entry about it that a person or a git source has made in the range. Null: the cluster has changed it by itself. */
    last: NullOr(Struct({ ...Moment.fields, by: Text, commit: NullOr(Text) })),
  }),
);
export type ChangedThing = typeof ChangedThing.Type;

export const Changes = named(
  "Changes",
  Struct({
    from: Moment,
    to: Moment,
    /** The log before `from` is compacted, and the request began earlier. */
    isCompacted: Schema.Boolean,
    /** The first of `count`, by noun and id. */
    changes: Schema.Array(ChangedThing),
    count: Count,
  }),
);
export type Changes = typeof Changes.Type;
