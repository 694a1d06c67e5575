/** The commands of rolling reboots. */

import * as Schema from "effect/Schema";
import { GroupName } from "../../kernel/labels.ts";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { listOf, NodeName } from "../../kernel/fields.ts";
import { RebootId, rebootOptions, Why } from "./events.ts";

export const rebootNodesMax = 5_000;

export const rebootRequest = {
  nodes: Schema.optional(listOf(NodeName, rebootNodesMax)),
  /** Its nodes are added to `nodes`. */
  pool: Schema.optional(GroupName),
  /** Leaves out the pool's nodes that are silent. Without it they refuse the request. */
  skipSilent: Schema.optional(Schema.Boolean),
  atOnce: Schema.optional(rebootOptions.atOnce),
  drainMs: Schema.optional(rebootOptions.drainMs),
  bootMs: Schema.optional(rebootOptions.bootMs),
  healthyMs: Schema.optional(rebootOptions.healthyMs),
  reason: Schema.optional(rebootOptions.reason),
};

/** The caller draws the id. Answer `{nodes, silent}`: how many it has, and the names that were left out. */
export const RequestReboot = defineCommand({ type: "RequestReboot", roles: ["operator"], id: RebootId, fields: rebootRequest });
export const CancelReboot = defineCommand({ type: "CancelReboot", roles: ["operator"], id: RebootId, fields: {} });
/** Takes every step that is possible now. */
export const AdvanceReboot = defineCommand({ type: "AdvanceReboot", roles: ["member"], id: RebootId, fields: {} });

/** `refusal`: why the agent does not reboot its host, or what its attempt said. */
export const RebootReport = Schema.Struct({ reboot: RebootId, refusal: Schema.NullOr(Why) });
export type RebootReport = typeof RebootReport.Type;

export const ReportNodeReboot = defineCommand({
  type: "ReportNodeReboot",
  roles: ["agent"],
  id: NodeName,
  fields: { stamp: Stamp, state: RebootReport },
});
