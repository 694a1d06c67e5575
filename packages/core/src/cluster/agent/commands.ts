/** What can be asked of agents. The leader may do what operators may, for the agents of members and of its own machines. */
import * as Schema from "effect/Schema";
import { receiptsMax } from "../agent-protocol/frames.ts";
import { Sha256 } from "../agent-token/events.ts";
import { GroupName, LabelKey, labelsMax, profileChange } from "../../kernel/labels.ts";
import { consentFields } from "../consent/commands.ts";
import { defineCommand } from "../../kernel/define.ts";
import { between, ClusterName, Index, listOf, NodeName, text } from "../../kernel/fields.ts";
import { FixSteps, Reason, Report, Stamp } from "./events.ts";

const operator = { roles: ["operator", "member"], id: NodeName } as const;
const member = { roles: ["member"], id: NodeName } as const;
const agent = { roles: ["agent"], id: NodeName } as const;
const reason = Schema.optional(Reason);

export const managedAgentsMax = 5_000;
export const contactsMax = 500;
export const labelFields = {
  ...profileChange,
  remove: Schema.optional(Schema.Array(LabelKey).check(Schema.isMaxLength(labelsMax))),
  clearLimits: Schema.optional(Schema.Boolean),
};

export const ScaleAgentsAnswer = Schema.Struct({
  count: Index,
  /** To bring up: those that have not joined, those of an earlier run included. */
  expected: Schema.Array(Schema.String),
  /** To shut down: all that are revoked or leaving; beyond the count first the ones that do no work, then the highest numbers. */
  surplus: Schema.Array(Schema.String),
});
export type ScaleAgentsAnswer = typeof ScaleAgentsAnswer.Type;

/** `count`: how many agents the provider makes in `pool`, by default in the pool `default`. The answer is a {@link ScaleAgentsAnswer}. */
export const ScaleAgents = defineCommand({
  type: "ScaleAgents",
  roles: ["operator"],
  id: ClusterName,
  fields: { count: between(0, managedAgentsMax), pool: Schema.optionalKey(GroupName) },
});
/** By the member that the host dialled. Answer `{name, observeOnly?}`: a token made for a name overrides the one asked for. */
export const JoinAgent = defineCommand({
  ...member,
  type: "JoinAgent",
  fields: { hash: Sha256, key: Sha256, address: text(64), observeOnly: Schema.optional(Schema.Literal(true)) },
});
/** Refused as `stale` unless the stamp is newer than the row's. */
export const ReportAgent = defineCommand({ ...agent, type: "ReportAgent", fields: { stamp: Stamp, state: Report } });
/**
 * Receipts of one frame, for one entry. Each stands for the command `{type, id, stamp, state}`, and is parsed as that. The answer has the
 * positions of those that were recorded. The others have had no effect, and are to be submitted by their own commands.
 */
export const RecordReceipts = defineCommand({
  ...agent,
  type: "RecordReceipts",
  fields: {
    stamp: Stamp,
    receipts: listOf(Schema.Struct({ type: Schema.String, id: Schema.String, state: Schema.Unknown }), receiptsMax),
  },
});
export const LeaveAgent = defineCommand({ ...agent, type: "LeaveAgent", fields: {} });
export const LabelAgent = defineCommand({ ...operator, type: "LabelAgent", fields: labelFields });
/** Only for admins. It records the order; the route that submits it also passes the order to the agent. */
export const OrderHostFix = defineCommand({
  type: "OrderHostFix",
  roles: ["operator"],
  id: NodeName,
  fields: { steps: FixSteps },
});
export const DrainAgent = defineCommand({ ...operator, type: "DrainAgent", fields: { reason } });
export const DrainDeadlineMs = between(0, 30 * 86_400_000);
/** Drains a member, an agent or both. For a drain under way it sets the deadline again. */
export const DrainWithin = defineCommand({
  ...operator,
  roles: ["operator"],
  type: "DrainWithin",
  fields: { reason, deadlineMs: DrainDeadlineMs },
});
/** The same, for a node whose volumes are to move with their instances, or with `keepVolumes` are no longer to. */
export const DrainWithVolumes = defineCommand({
  ...operator,
  roles: ["operator"],
  type: "DrainWithVolumes",
  fields: { reason, deadlineMs: Schema.optional(DrainDeadlineMs), keepVolumes: Schema.optional(Schema.Boolean) },
});
export const CompleteEvacuation = defineCommand({ ...member, type: "CompleteEvacuation", fields: {} });
export const UndrainAgent = defineCommand({ ...operator, type: "UndrainAgent", fields: {} });
export const ShutDownAgent = defineCommand({
  ...operator,
  type: "ShutDownAgent",
  fields: { force: Schema.optional(Schema.Boolean), reason, ...consentFields },
});
export const RevokeAgent = defineCommand({ ...operator, type: "RevokeAgent", fields: { reason, ...consentFields } });
/** Its due time has come: an evacuation ends, a shutdown ends without its receipt, or the row of one that left is removed. */
export const ExpireAgent = defineCommand({ ...member, type: "ExpireAgent", fields: {} });
/** The leader has waited out the lease that was valid at the entry `since`. */
export const CompleteHandover = defineCommand({ ...member, type: "CompleteHandover", fields: { since: Index } });
/** For many at once; the id is any of them. It skips those whose contact has changed after the index `asOf`. */
export const RecordAgentContact = defineCommand({
  ...member,
  type: "RecordAgentContact",
  fields: {
    contact: Schema.Literals(["reachable", "suspected", "lost"]),
    names: Schema.Array(NodeName).check(Schema.isMaxLength(contactsMax)),
    asOf: Index,
  },
});
