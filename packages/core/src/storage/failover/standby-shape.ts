import * as Schema from "effect/Schema";
import { Count } from "../../kernel/route-shapes.ts";

const TextOrNull = Schema.NullOr(Schema.String);

/** `why`: no standby could take over now. `percent`: of its first copy. `switchoverFault`: why the last switchover was given up. */
export const StandbyShown = Schema.Struct({
  node: TextOrNull,
  isInSync: Schema.Boolean,
  why: TextOrNull,
  percent: Schema.NullOr(Count),
  isSwitching: Schema.Boolean,
  switchoverFault: TextOrNull,
});
export type StandbyShown = typeof StandbyShown.Type;
