/** The id is an agent's name. Its drain and its shutdown are the agent's own events, whose reasons say why. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";
import { diagnostic, listOf, text } from "../../kernel/fields.ts";

const level = levelFor("nodeScaling");
export const because = diagnostic(200);
const choice = Schema.optionalKey(listOf(text(64), 64));
/** Without `zones` or `sizes`, all of the pool's will do. */
export const MachineOrder = Schema.Struct({ because, zones: choice, sizes: choice });
export type MachineOrder = typeof MachineOrder.Type;

export const AgentAddedForDemand = defineEvent({ type: "AgentAddedForDemand", level, fields: MachineOrder.fields });
/** `hasFailed`: the agent's own work found no other node. */
export const SpareAgentKept = defineEvent({ type: "SpareAgentKept", level, fields: { because, hasFailed: Schema.Boolean } });
/** The agent leaves, or a person has asked for it. */
export const AddedAgentReleased = defineEvent({ type: "AddedAgentReleased", level, fields: { because } });

export const addedAgentEvents = [AgentAddedForDemand, SpareAgentKept, AddedAgentReleased];
export type AddedAgentEvent = EventOf<(typeof addedAgentEvents)[number]>;
