import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { hex } from "../../kernel/fields.ts";
import { consentFields } from "../../cluster/consent/commands.ts";
import { ApplyRequest } from "../apply/commands.ts";
import { ProposalReason } from "./events.ts";

const ProposalId = hex(8, 8);

export const submissionFields = { request: ApplyRequest, reason: ProposalReason };

/** The leader chooses the id, and answers `{ id }`. A proposal never changes, so its id stands for one plan. */
export const SubmitProposal = defineCommand({
  type: "SubmitProposal",
  roles: ["operator", "viewer"],
  id: Schema.Literal("new"),
  fields: submissionFields,
});

export const ApproveProposal = defineCommand({
  type: "ApproveProposal",
  roles: ["operator"],
  id: ProposalId,
  fields: consentFields,
});

export const rejectionFields = { reason: Schema.optionalKey(ProposalReason) };

/** Its author withdraws a proposal with this, too. */
export const RejectProposal = defineCommand({
  type: "RejectProposal",
  roles: ["operator", "viewer"],
  id: ProposalId,
  fields: rejectionFields,
});

/** Ends an open proposal whose time is over, and forgets one that ended long ago. */
export const ExpireProposal = defineCommand({ type: "ExpireProposal", roles: ["member"], id: ProposalId, fields: {} });
