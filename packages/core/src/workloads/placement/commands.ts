import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { listOf, text } from "../../kernel/fields.ts";
import { LastLines, PlacementReport, VolumeContent, VolumePaths } from "./report.ts";

const Receipt = Schema.Struct({
  ...PlacementReport.fields,
  /** Of the volumes whose orders ask for them. They go into the volumes' rows, and not into the placement's. */
  paths: Schema.optionalKey(listOf(VolumePaths, 8)),
  /** Of the volumes whose orders have `isWatched`. Of one that is not listed, nothing is known. Level 9. */
  volumeContents: Schema.optionalKey(listOf(VolumeContent, 32)),
  /** Of its latest failure. They get an event of their own, so that later reports do not repeat them in the log. */
  lastLines: Schema.optionalKey(LastLines),
});

export const ReportPlacement = defineCommand({
  type: "ReportPlacement",
  roles: ["agent"],
  id: text(128),
  fields: { stamp: Stamp, state: Receipt },
});
/** Auctions its instance among the other nodes. */
export const MovePlacement = defineCommand({ type: "MovePlacement", roles: ["operator"], id: text(128), fields: {} });
