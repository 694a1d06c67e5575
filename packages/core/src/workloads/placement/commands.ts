import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { text } from "../../kernel/fields.ts";
import { PlacementReport } from "./report.ts";

export const ReportPlacement = defineCommand({
  type: "ReportPlacement",
  roles: ["agent"],
  id: text(128),
  fields: { stamp: Stamp, state: PlacementReport },
});
/** Auctions its instance among the other nodes. */
export const MovePlacement = defineCommand({ type: "MovePlacement", roles: ["operator"], id: text(128), fields: {} });
