/** What can be asked of nodes. Operators say what they want; members report what they see, and speak for themselves only. */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { Address, MemberId, NodeName, text } from "../../kernel/fields.ts";
import { consentFields } from "../consent/commands.ts";
import { reasonCharsMax, verdictCharsMax } from "./events.ts";

const operator = { roles: ["operator"], id: NodeName } as const;
const member = { roles: ["member"], id: NodeName } as const;
const reason = Schema.optional(text(reasonCharsMax));
const HeardContact = Schema.Literals(["reachable", "suspected", "lost"]).annotate({ expected: "reachable, suspected or lost" });
const verdict = text(verdictCharsMax);

/** Answer `{member}`. Refused: `not_found` (not expected), `conflict` (joined before), `forbidden` (not its own name). */
export const JoinNode = defineCommand({ ...member, type: "JoinNode", fields: { address: Address } });
/** Answer `{member}`, a new number every time. Refused: `stale` when `member` is not the row's any more. */
export const RejoinNode = defineCommand({
  ...member,
  type: "RejoinNode",
  fields: { member: MemberId, verdict, address: Address },
});
/** Issued by a daemon that found that the row has another address. Refused: `stale` when the node has gone on as another member. */
export const MoveNode = defineCommand({ ...member, type: "MoveNode", fields: { member: MemberId, address: Address } });
/** Refused: `stale` when the node has gone on as another member. */
export const AdmitNode = defineCommand({ ...member, type: "AdmitNode", fields: { member: MemberId } });
/** Refused: `quorum_at_risk`, `illegal_transition`. Draining already: nothing changes. */
export const DrainNode = defineCommand({ ...operator, type: "DrainNode", fields: { reason } });
export const CompleteDrain = defineCommand({ ...member, type: "CompleteDrain", fields: {} });
export const UndrainNode = defineCommand({ ...operator, type: "UndrainNode", fields: {} });
/** With `force` and a reason also without a drain and against the quorum rule, but not against a disruption. Never the last voter. */
export const ShutDownNode = defineCommand({
  ...operator,
  type: "ShutDownNode",
  fields: { force: Schema.optional(Schema.Boolean), reason, ...consentFields },
});
export const RecordNodeLeft = defineCommand({ ...member, type: "RecordNodeLeft", fields: { member: MemberId } });
/** Refused: `illegal_transition` unless it has left. */
export const ForgetNode = defineCommand({ type: "ForgetNode", roles: ["operator", "member"], id: NodeName, fields: {} });
export const RecordContact = defineCommand({ ...member, type: "RecordContact", fields: { contact: HeardContact } });
