/** Schemas of findings that the routes of several nouns share. */
import * as Schema from "effect/Schema";
import { severities } from "./condition.ts";

export const Severity = Schema.Literals(severities).annotate({ expected: "warning or critical" });

/** What the items of lists say of their findings. */
export const ListedFindings = Schema.Array(Schema.Struct({ rule: Schema.String, severity: Severity, summary: Schema.String }));
export type ListedFindings = typeof ListedFindings.Type;
