/** The leader's commands for pools that follow demand. */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { Index, listOf, NodeName } from "../../kernel/fields.ts";
import { GroupName } from "../../kernel/labels.ts";
import { because, MachineOrder } from "./events.ts";

const ofAgent = { roles: ["member"], id: NodeName } as const;
export const ordersMax = 500;

/** The id is the pool. `count`: how many agents it had when the machines were planned. */
export const AddAgents = defineCommand({
  type: "AddAgents",
  roles: ["member"],
  id: GroupName,
  fields: { count: Index, orders: listOf(MachineOrder, ordersMax) },
});
export const DrainSpareAgent = defineCommand({ ...ofAgent, type: "DrainSpareAgent", fields: {} });
export const KeepSpareAgent = defineCommand({
  ...ofAgent,
  type: "KeepSpareAgent",
  fields: { because, hasFailed: Schema.Boolean },
});
/** An agent whose pool no longer follows demand is only released, and stays. */
export const RemoveAddedAgent = defineCommand({ ...ofAgent, type: "RemoveAddedAgent", fields: { because } });
