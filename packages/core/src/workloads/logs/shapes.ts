/** Where the logs of a service or an application are. */
import * as Schema from "effect/Schema";
import { Count, named } from "../../kernel/route-shapes.ts";

const KnownPlacement = Schema.Struct({
  placement: Schema.String,
  instance: Schema.String,
  workload: Schema.String,
  placedAt: Count,
  endedAt: Schema.NullOr(Count),
  /** What the members have kept of its latest failure, with its secrets masked. */
  lastLines: Schema.optionalKey(Schema.Array(Schema.String)),
});

export const LogSources = named(
  "LogSources",
  Schema.Struct({
    isApplication: Schema.Boolean,
    /** False if the cluster has nothing of this name. Nodes may still have its logs. */
    exists: Schema.Boolean,
    /** Nothing of it runs, or is to run. */
    isOver: Schema.Boolean,
    /** False if a node has not said in time whether it has logs of forgotten placements. */
    isComplete: Schema.Boolean,
    nodes: Schema.Array(
      Schema.Struct({
        node: Schema.String,
        placements: Schema.Array(KnownPlacement),
        /** The node is no longer in the cluster, so its logs cannot be read. */
        hasLeft: Schema.optionalKey(Schema.Literal(true)),
      }),
    ),
  }),
);
export type LogSources = typeof LogSources.Type;
