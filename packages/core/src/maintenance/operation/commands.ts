/** The commands of operations: those of operators, the controller's `AdvanceOperation`, and the receipts of nodes. */

import * as Schema from "effect/Schema";
import { Reason, Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { Index, listOf, NodeName, text } from "../../kernel/fields.ts";
import { Digest, OperationId, reportFields, Word } from "./events.ts";
import { Policy } from "./policy.ts";
import { targetsMax } from "../../metal/pace/fields.ts";

const byPerson = { roles: ["operator"], id: OperationId } as const;

export const approveFields = { digest: Digest };
export const pauseFields = { reason: Schema.optional(Reason) };
export const resumeFields = {
  /** What becomes of the targets that have failed. After a failure it must be said, unless `skip` names them all. */
  failed: Schema.optional(Schema.Literals(["retry", "skip"])),
  /** Targets to leave out. They no longer count against the budget. */
  skip: Schema.optional(listOf(NodeName, targetsMax)),
  maxUnavailable: Schema.optional(Policy.fields.maxUnavailable),
};

export const ApproveOperation = defineCommand({ ...byPerson, type: "ApproveOperation", fields: approveFields });
export const PauseOperation = defineCommand({ ...byPerson, type: "PauseOperation", fields: pauseFields });
export const ResumeOperation = defineCommand({ ...byPerson, type: "ResumeOperation", fields: resumeFields });
export const CancelOperation = defineCommand({ ...byPerson, type: "CancelOperation", tenants: "own", fields: {} });
/** The events for this many targets always fit into one log entry, so one `AdvanceOperation` handles all of its `nodes`. */
export const changedNodesMax = 100;
/** Takes every step that is possible now. With `nodes`, it skips the targets on other nodes that only wait for their node's receipt. */
export const AdvanceOperation = defineCommand({
  type: "AdvanceOperation",
  roles: ["member"],
  id: OperationId,
  fields: { nodes: Schema.optional(listOf(NodeName, changedNodesMax)) },
});

/** The id is OPERATION/NODE, the state an `OrderReceipt`. Only that node's executor may send it. */
export const ReportTarget = defineCommand({
  type: "ReportTarget",
  roles: ["agent", "member"],
  id: text(128),
  fields: { stamp: Stamp, state: Schema.Struct({ operation: OperationId, step: Word, attempt: Index, ...reportFields }) },
});
