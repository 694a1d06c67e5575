/** The commands that remove roles from hosts. */
import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { listOf, matching, NodeName } from "../../kernel/fields.ts";
import { roleWord } from "../../metal/role/names.ts";
import { RemovalReceipt } from "./events.ts";

export const removalFields = { role: matching(roleWord.pattern, roleWord.expected) };
/** Takes the role from the node, and has its agent remove the role's bundle from the host. */
export const RemoveNodeRole = defineCommand({ type: "RemoveNodeRole", roles: ["operator"], id: NodeName, fields: removalFields });

export const reviewedAtOnce = 1_000;
/** Brings the rows of these nodes in line with their roles and classes. */
export const ReviewRoleRemovals = defineCommand({
  type: "ReviewRoleRemovals",
  roles: ["member"],
  id: Schema.Literal("all"),
  fields: { nodes: listOf(NodeName, reviewedAtOnce) },
});
export const ReportRoleRemoval = defineCommand({
  type: "ReportRoleRemoval",
  roles: ["agent"],
  id: NodeName,
  fields: { stamp: Stamp, state: RemovalReceipt },
});
