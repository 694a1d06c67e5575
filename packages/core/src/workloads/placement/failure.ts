/** What readers are shown of an instance that fails. */
import * as Schema from "effect/Schema";
import { named } from "../../kernel/route-shapes.ts";
import type { Placement } from "./state.ts";

/** How an instance's log ended when it failed, with its secrets masked. `aether logs WORKLOAD` has the rest. */
export const LastLinesShown = named(
  "LastLines",
  Schema.Struct({
    instance: Schema.String,
    /** Of the instance, with its application. */
    fullName: Schema.optionalKey(Schema.String),
    workload: Schema.String,
    /** Whose log the lines are from. After a rollback in place, the instance has another placement. */
    placement: Schema.optionalKey(Schema.String),
    lines: Schema.Array(Schema.String),
  }),
);
export type LastLinesShown = typeof LastLinesShown.Type;

/** The lines of the placement with the id `preferred`, or else those of the newest placement that has any. */
export function showLastLines(all: readonly Placement[], preferred?: string): LastLinesShown | undefined {
  const found = all
    .toSorted((a, b) => b.row.placed.index - a.row.placed.index)
    .flatMap(({ id, row: { workload, slot, lastLines } }) =>
      lastLines === undefined ? [] : { instance: `${workload}.${slot}`, workload, placement: id, lines: lastLines.lines },
    );
  return found.find(({ placement }) => placement === preferred) ?? found[0];
}
