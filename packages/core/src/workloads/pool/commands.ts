import { GroupName } from "../../kernel/labels.ts";
import { defineCommand } from "../../kernel/define.ts";
import { Pool } from "./events.ts";

export const SetPool = defineCommand({ type: "SetPool", roles: ["operator"], id: GroupName, fields: { pool: Pool } });
export const RemovePool = defineCommand({ type: "RemovePool", roles: ["operator"], id: GroupName, fields: {} });
