/** What can be asked of upgrades. All but the first are refused as `conflict` once an upgrade to another release has started. */
import { defineCommand } from "../../kernel/define.ts";
import { ClusterName } from "../../kernel/fields.ts";
import { completed, memberUpgraded, started, stopped } from "./events.ts";

const operator = { roles: ["operator"], id: ClusterName } as const;

export const StartUpgrade = defineCommand({ ...operator, type: "StartUpgrade", fields: started });
export const RecordMemberUpgraded = defineCommand({ ...operator, type: "RecordMemberUpgraded", fields: memberUpgraded });
export const StopUpgrade = defineCommand({ ...operator, type: "StopUpgrade", fields: stopped });
export const CompleteUpgrade = defineCommand({ ...operator, type: "CompleteUpgrade", fields: completed });
