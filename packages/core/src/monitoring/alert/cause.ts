/** The cause of a finding, as `aether why` has found it. The alert's row keeps it, so that it outlasts the log's entries. */
import * as Schema from "effect/Schema";
import { listOf, text } from "../../kernel/fields.ts";

const Link = Schema.Struct({
  relation: Schema.Literals(["because", "by"]),
  text: text(400),
  thing: text(300),
  at: Schema.NullOr(Schema.Finite),
  index: Schema.NullOr(Schema.Finite),
});

export const Cause = Schema.Struct({
  certainty: Schema.Literals(["proven", "likely"]),
  /** From the finding to its root. */
  chain: listOf(Link, 16),
  /** The command that takes the change back. */
  undo: Schema.NullOr(text(400)),
});
export type Cause = typeof Cause.Type;
