/** The cause of a finding, as `aether why` has found it. The alert's row keeps it, so that it outlasts the log's entries. */
import * as Schema from "effect/Schema";
import { listOf, text } from "../../kernel/fields.ts";

export const causeLimits = { links: 16, textChars: 400 };

const Link = Schema.Struct({
  relation: Schema.Literals(["because", "by"]),
  text: text(causeLimits.textChars),
  thing: text(300),
  at: Schema.NullOr(Schema.Finite),
  index: Schema.NullOr(Schema.Finite),
});

export const Cause = Schema.Struct({
  /** `unknown`: the chain ends at a symptom. */
  certainty: Schema.Literals(["proven", "likely", "unknown"]),
  /** From the finding to its root. */
  chain: listOf(Link, causeLimits.links),
});
export type Cause = typeof Cause.Type;
