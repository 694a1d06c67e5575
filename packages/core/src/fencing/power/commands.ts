import * as Schema from "effect/Schema";
import { Evidence } from "../fence/events.ts";
import { DeviceName } from "../levels/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { Index, NodeName } from "../../kernel/fields.ts";
import { Action, BootOrder, reading } from "./events.ts";

const member = { roles: ["member"], id: NodeName } as const;

export const RequestPower = defineCommand({
  type: "RequestPower",
  roles: ["operator", "member"],
  id: NodeName,
  fields: { action: Action },
});
export const RequestBoot = defineCommand({
  type: "RequestBoot",
  roles: ["operator", "member"],
  id: NodeName,
  fields: { boot: BootOrder },
});
/** `request`: the index of the request. Answer `true` if the order may go out. */
export const OrderPower = defineCommand({
  ...member,
  type: "OrderPower",
  fields: { request: Index, ...reading, device: Schema.optionalKey(DeviceName) },
});
export const RecordPower = defineCommand({ ...member, type: "RecordPower", fields: { request: Index, ...reading } });
export const FailPower = defineCommand({ ...member, type: "FailPower", fields: { request: Index, evidence: Evidence } });
export const SettlePower = defineCommand({ ...member, type: "SettlePower", fields: {} });
export const VerifyFenceDevice = defineCommand({ ...member, type: "VerifyFenceDevice", fields: {} });
export const ForgetPower = defineCommand({ ...member, type: "ForgetPower", fields: {} });
