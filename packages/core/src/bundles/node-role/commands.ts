/** The commands of nodes' roles. People give a role by a label or a class. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { listOf, NodeName } from "../../kernel/fields.ts";
import { RoleReceipt } from "./events.ts";

export const assignedAtOnce = 1_000;
/** Brings the rows of these nodes in line with their labels, their classes and the catalogue. */
export const AssignNodeRoles = defineCommand({
  type: "AssignNodeRoles",
  roles: ["member"],
  id: Schema.Literal("all"),
  fields: { nodes: listOf(NodeName, assignedAtOnce) },
});
export const ReportNodeRole = defineCommand({
  type: "ReportNodeRole",
  roles: ["agent"],
  id: NodeName,
  fields: { stamp: Stamp, state: RoleReceipt },
});
