import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { NodeName } from "../../kernel/fields.ts";
import { EntranceReport, EntranceSettings } from "./settings.ts";

export const OpenEntrance = defineCommand({
  type: "OpenEntrance",
  roles: ["operator", "member"],
  id: NodeName,
  fields: { settings: EntranceSettings },
});
export const CloseEntrance = defineCommand({ type: "CloseEntrance", roles: ["operator", "member"], id: NodeName, fields: {} });
export const ReportEntrance = defineCommand({
  type: "ReportEntrance",
  roles: ["agent"],
  id: NodeName,
  fields: { stamp: Stamp, state: EntranceReport },
});
