import * as Schema from "effect/Schema";
import { RuleName } from "../alert/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { Index } from "../../kernel/fields.ts";
import { Fault } from "./events.ts";
import { ReceiverSpec } from "./target.ts";

const operator = { roles: ["operator"], id: RuleName } as const;
const member = { roles: ["member"], id: RuleName } as const;

export const SetReceiver = defineCommand({ ...operator, type: "SetReceiver", fields: { spec: ReceiverSpec } });
export const PauseReceiver = defineCommand({ ...operator, type: "PauseReceiver", fields: {} });
export const ResumeReceiver = defineCommand({ ...operator, type: "ResumeReceiver", fields: {} });
export const RemoveReceiver = defineCommand({ ...operator, type: "RemoveReceiver", fields: {} });
export const TestReceiver = defineCommand({ ...operator, type: "TestReceiver", fields: {} });

/** The rule composes the message, from the rows as they are at its entry. */
export const OrderNotification = defineCommand({ ...member, type: "OrderNotification", fields: { reminder: Schema.Boolean } });
/** `request`: the index of the intent. */
export const RecordNotification = defineCommand({
  ...member,
  type: "RecordNotification",
  fields: { request: Index, outcome: Schema.Literals(["delivered", "failed", "abandoned"]), fault: Fault },
});
export const RecordReceiverTest = defineCommand({
  ...member,
  type: "RecordReceiverTest",
  fields: { request: Index, fault: Fault },
});
export const RecordHeartbeat = defineCommand({ ...member, type: "RecordHeartbeat", fields: { fault: Fault } });
