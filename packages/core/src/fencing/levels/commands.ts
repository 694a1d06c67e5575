import { Sha256 } from "../../cluster/agent-token/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { NodeName } from "../../kernel/fields.ts";
import { Because, DeviceName, FenceLevels, UuidMatch } from "./events.ts";

const operator = { roles: ["operator"], id: NodeName } as const;

export const SetFenceLevels = defineCommand({ ...operator, type: "SetFenceLevels", fields: { levels: FenceLevels } });
export const LockFencing = defineCommand({ ...operator, type: "LockFencing", fields: { because: Because } });
export const UnlockFencing = defineCommand({ ...operator, type: "UnlockFencing", fields: {} });
/** `key`: of the node's agent when the BMC was read. */
export const RecordUuidMatch = defineCommand({
  type: "RecordUuidMatch",
  roles: ["member"],
  id: NodeName,
  fields: { key: Sha256, device: DeviceName, uuid: UuidMatch },
});
