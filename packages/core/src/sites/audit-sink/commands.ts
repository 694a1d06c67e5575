import { defineCommand } from "../../kernel/define.ts";
import { Index, matching } from "../../kernel/fields.ts";
import { progress, SinkSpec } from "./events.ts";

export const SinkName = matching(
  /^[a-z][a-z0-9-]{0,31}$/,
  "1 to 32 lower-case letters, digits and hyphens, beginning with a letter",
);

const operator = { roles: ["operator"], id: SinkName } as const;
const member = { roles: ["member"], id: SinkName } as const;

export const SetAuditSink = defineCommand({ ...operator, type: "SetAuditSink", fields: { spec: SinkSpec } });
export const RemoveAuditSink = defineCommand({ ...operator, type: "RemoveAuditSink", fields: {} });
/** `revision` is the row's: what was sent to an earlier target says nothing of this one. */
export const ReportAuditSink = defineCommand({ ...member, type: "ReportAuditSink", fields: { revision: Index, ...progress } });
export const SkipAuditEntries = defineCommand({
  ...member,
  type: "SkipAuditEntries",
  fields: { revision: Index, from: Index, to: Index },
});
