/** What happens to the removal of a role from a node's host. The id is the node's name. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, listOf, text } from "../../kernel/fields.ts";

export const RemovalReport = Schema.Struct({
  /** `absent`: the host did not have the role. A node that has `failed` tries again by itself. */
  state: Schema.Literals(["removing", "removed", "absent", "failed"]),
  why: text(500),
  /** What stays on the host. */
  kept: listOf(text(300), 20),
});
export type RemovalReport = typeof RemovalReport.Type;

/** The `state` of the agent's receipt. `order` is the number of the order that it answers. */
export const RemovalReceipt = Schema.Struct({ ...RemovalReport.fields, order: Index });
export type RemovalReceipt = typeof RemovalReceipt.Type;

export const RoleRemovalOrdered = defineEvent({
  type: "RoleRemovalOrdered",
  fields: { role: text(128), source: Schema.Literals(["command", "class"]), incarnation: Index, order: Index },
});
export const RoleRemovalReported = defineEvent({
  type: "RoleRemovalReported",
  fields: { report: RemovalReport, stamp: Stamp },
});
export const RoleRemovalClosed = defineEvent({ type: "RoleRemovalClosed", fields: {} });

export const roleRemovalEvents = [RoleRemovalOrdered, RoleRemovalReported, RoleRemovalClosed];
export type RoleRemovalEvent = EventOf<(typeof roleRemovalEvents)[number]>;
