/** Databases as the API shows them. */
import * as Schema from "effect/Schema";
import { Count, named } from "../../kernel/route-shapes.ts";
import { StandbyShown } from "../failover/standby-shape.ts";
import { Spans } from "../job/shapes.ts";
import { DatabaseKind, DatabaseReport, LogState } from "./events.ts";

const Text = Schema.String;

export const DatabaseShown = named(
  "Database",
  Schema.Struct({
    /** That of its volume. */
    id: Text,
    fullName: Schema.optionalKey(Text),
    ...DatabaseKind.fields,
    /** The id of the service that runs it. */
    workload: Text,
    node: Text,
    tenant: Schema.NullOr(Text),
    obstacle: Schema.NullOr(Text),
    /** Null: no policy asks for a copy of its log. */
    windowMs: Schema.NullOr(Count),
    log: LogState,
    needsBase: DatabaseReport.fields.needsBase,
    /** The times to which it can return, oldest first. */
    spans: Spans,
    /** Only with `failover = "0s"`. */
    standby: Schema.optionalKey(StandbyShown),
  }),
);
export type DatabaseShown = typeof DatabaseShown.Type;
