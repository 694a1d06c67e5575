import * as Schema from "effect/Schema";
import { Because } from "../levels/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { Index, listOf, NodeName } from "../../kernel/fields.ts";
import { Evidence } from "./events.ts";

const operator = { roles: ["operator"], id: NodeName, fields: { because: Because } } as const;
const member = { roles: ["member"], id: NodeName } as const;
const inStep = { ...member, fields: { step: Index, evidence: Evidence } };

export const reviewedMax = 500;

export const RequestFence = defineCommand({ ...operator, type: "RequestFence" });
/** The operator states that the node is off. `wiped`: also that it can never start its work again, which frees singletons that stay. */
export const ConfirmFence = defineCommand({
  ...operator,
  type: "ConfirmFence",
  fields: { because: Because, wiped: Schema.optionalKey(Schema.Boolean) },
});
export const CancelFence = defineCommand({ ...operator, type: "CancelFence" });

/** Requests the fence that precedes replacing a lost node's machine. An open fence stays as it is, unless only a lease has proven it. */
export const RequestHealingFence = defineCommand({ ...member, type: "RequestHealingFence", fields: { because: Because } });
/** The intent to delete the machine of this attempt. Its agent is expected again. */
export const ReplaceFencedMachine = defineCommand({ ...member, type: "ReplaceFencedMachine", fields: { attempt: Index } });
/** Requests, holds, resumes or closes the fences of these nodes, as their rows demand. The command's id is any of the names. */
export const ReviewFences = defineCommand({ ...member, type: "ReviewFences", fields: { names: listOf(NodeName, reviewedMax) } });
/** Answer: a `Step`, or none if no level starts. */
export const StartFenceLevel = defineCommand({ ...member, type: "StartFenceLevel", fields: {} });
/** Answers `true` if the leader may now cut the power. */
export const OrderFencePowerOff = defineCommand({ ...inStep, type: "OrderFencePowerOff" });
/** Records that the fence device reads "off". Answers `true` if this reading ends the level. `isUnverified`: it may be another host's. */
export const RecordFenceOff = defineCommand({
  ...inStep,
  type: "RecordFenceOff",
  fields: { ...inStep.fields, isUnverified: Schema.optionalKey(Schema.Boolean) },
});
export const RecordLeaseExpiry = defineCommand({
  ...member,
  type: "RecordLeaseExpiry",
  fields: { step: Index, waitedMs: Index },
});
export const FailFenceLevel = defineCommand({ ...inStep, type: "FailFenceLevel" });
/** The leader has known for `waitedMs` that the entry `lostIndex` has recorded the node as lost. */
export const AllowFailover = defineCommand({ ...member, type: "AllowFailover", fields: { lostIndex: Index, waitedMs: Index } });
