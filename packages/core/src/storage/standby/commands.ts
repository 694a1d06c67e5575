/** The commands about a database's standby. The id is the volume's. */
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { text } from "../../kernel/fields.ts";
import { Report } from "./events.ts";

export const ReportStandby = defineCommand({
  type: "ReportStandby",
  roles: ["agent"],
  id: text(128),
  fields: { stamp: Stamp, state: Report },
});
export const ReviewStandby = defineCommand({ type: "ReviewStandby", roles: ["member"], id: text(128), fields: {} });
/** Stops the primary cleanly, and goes on with the standby. */
export const SwitchToStandby = defineCommand({
  type: "SwitchToStandby",
  roles: ["operator"],
  tenants: "own",
  id: text(128),
  fields: {},
});
