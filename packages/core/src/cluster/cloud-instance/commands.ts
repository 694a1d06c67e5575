/** The commands about cloud machines: intents and receipts of the leader, what bootstrap hands over, and an operator's "try again". */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { Address, between, NodeName, diagnostic, text } from "../../kernel/fields.ts";
import { adopted, attemptMax, described, refused, wanted } from "./events.ts";
import { consentFields } from "../consent/commands.ts";

const member = { roles: ["member"], id: NodeName } as const;
const operator = { roles: ["operator"], id: NodeName } as const;
const attempt = between(1, attemptMax);
const instance = text(512);
const why = diagnostic(512);
const Step = Schema.Literals(["accepted", "running", "enrolled"]).annotate({ expected: "accepted, running or enrolled" });

/** Refused: `stale` (a machine may still exist, or the attempt is not the next), `conflict` (it waits for an operator, or is on its way out). */
export const WantInstance = defineCommand({ ...member, type: "WantInstance", fields: wanted });
/** Refused: `conflict` when the leader has made another since. */
export const AdoptInstance = defineCommand({ ...operator, type: "AdoptInstance", fields: adopted });
export const RecordInstance = defineCommand({
  ...member,
  type: "RecordInstance",
  fields: { attempt, step: Step, instance, address: Schema.optional(Address) },
});
/** Bootstrap says it too, because a leader may lack credentials for the vendor. */
export const DescribeInstance = defineCommand({
  type: "DescribeInstance",
  roles: ["member", "operator"],
  id: NodeName,
  fields: { instance, ...described },
});
/** Only for a refusal after which the cloud has certainly created no machine. */
export const RefuseInstance = defineCommand({ ...member, type: "RefuseInstance", fields: refused });
export const RetryInstance = defineCommand({ ...operator, roles: ["operator", "member"], type: "RetryInstance", fields: {} });
export const RemoveInstance = defineCommand({ ...member, type: "RemoveInstance", fields: { attempt, instance, why } });
export const RecordGone = defineCommand({ ...member, type: "RecordGone", fields: { attempt, how: diagnostic(512) } });
/** Gives the node a new machine in place of that of this attempt. Its rule needs the guards of fences: fencing/fence/replacement.ts. */
export const ReplaceInstance = defineCommand({ ...operator, type: "ReplaceInstance", fields: { attempt, ...consentFields } });
