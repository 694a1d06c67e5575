import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { hex } from "../../kernel/fields.ts";
import { FleetSpec } from "./kinds.ts";

/** A part of `ApplyObjects`. It concerns many things, so its id is a constant. */
export const ApplyFleet = defineCommand({
  type: "ApplyFleet",
  roles: ["operator"],
  id: Schema.Literal("fleet"),
  fields: {
    objects: FleetSpec,
    /** Removes every declared object that is not among `objects`. */
    prune: Schema.Boolean,
    revision: hex(16, 16),
    /** The person agrees to start the plan's `rollouts`. Without it, host deployments are only stored. */
    rollOut: Schema.optionalKey(Schema.Boolean),
  },
});
