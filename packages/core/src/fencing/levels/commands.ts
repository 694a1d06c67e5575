import { defineCommand } from "../../kernel/define.ts";
import { NodeName } from "../../kernel/fields.ts";
import { Because, FenceLevels } from "./events.ts";

const operator = { roles: ["operator"], id: NodeName } as const;

export const SetFenceLevels = defineCommand({ ...operator, type: "SetFenceLevels", fields: { levels: FenceLevels } });
export const LockFencing = defineCommand({ ...operator, type: "LockFencing", fields: { because: Because } });
export const UnlockFencing = defineCommand({ ...operator, type: "UnlockFencing", fields: {} });
