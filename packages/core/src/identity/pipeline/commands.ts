/** What can be asked about trust rules and the logins of jobs. */
import { defineCommand } from "../../kernel/define.ts";
import { hex, text } from "../../kernel/fields.ts";
import { PipelineJob } from "../login/events.ts";
import { RuleName, TrustRule } from "./state.ts";

/** A change ends the rule's logins. Both answer `{ended}`, their number. */
export const SetTrustRule = defineCommand({
  type: "SetTrustRule",
  roles: ["operator"],
  id: RuleName,
  fields: { rule: TrustRule },
});
export const RemoveTrustRule = defineCommand({ type: "RemoveTrustRule", roles: ["operator"], id: RuleName, fields: {} });

/** By the member that has verified the token against `rule`. Answers `{name, role, issue, until}` for the certificate. */
export const RecordPipelineLogin = defineCommand({
  type: "RecordPipelineLogin",
  roles: ["member"],
  id: RuleName,
  fields: { rule: TrustRule, tokenDigest: hex(64, 64), job: PipelineJob, from: text(64) },
});
