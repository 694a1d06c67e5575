import { RuleName } from "../alert/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { RuleSettings } from "./events.ts";

export const SetAlertRule = defineCommand({
  type: "SetAlertRule",
  roles: ["operator"],
  id: RuleName,
  fields: { settings: RuleSettings },
});
/** A built-in rule goes back to its defaults. */
export const RemoveAlertRule = defineCommand({ type: "RemoveAlertRule", roles: ["operator"], id: RuleName, fields: {} });
