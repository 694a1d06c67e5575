import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { hex } from "../../kernel/fields.ts";
import { FleetSpec } from "./kinds.ts";

/** `prune`: remove every declared object that is not among `objects`. */
export const planFields = { objects: FleetSpec, prune: Schema.Boolean };
/** `rollOut`: the person agrees to start the plan's `rollouts`. Without it, host deployments are only stored. */
export const applyFields = { ...planFields, revision: hex(16, 16), rollOut: Schema.optionalKey(Schema.Boolean) };

/** It concerns many things, so its id is a constant. */
export const ApplyFleet = defineCommand({
  type: "ApplyFleet",
  roles: ["operator"],
  id: Schema.Literal("fleet"),
  fields: applyFields,
});
