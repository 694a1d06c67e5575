import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { listOf, text } from "../../kernel/fields.ts";
import { PlacementReport, VolumePaths } from "./report.ts";

/** `paths` are of the volumes whose orders ask for them. They go into the volumes' rows, and not into the placement's. Level 7. */
const Receipt = Schema.Struct({ ...PlacementReport.fields, paths: Schema.optionalKey(listOf(VolumePaths, 8)) });

export const ReportPlacement = defineCommand({
  type: "ReportPlacement",
  roles: ["agent"],
  id: text(128),
  fields: { stamp: Stamp, state: Receipt },
});
/** Auctions its instance among the other nodes. */
export const MovePlacement = defineCommand({ type: "MovePlacement", roles: ["operator"], id: text(128), fields: {} });
