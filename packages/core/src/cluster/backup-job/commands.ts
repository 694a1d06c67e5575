/** What can be asked of backups, and what the leader and drills report. The id is the cluster's name. */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { ClusterName, text } from "../../kernel/fields.ts";
import { artifactCopies, CommitId, drill, failed, pushed, pushFailed, recorded } from "./events.ts";

const member = { roles: ["member"], id: ClusterName } as const;

/** A backup of all that is there when this is committed; the leader writes it. */
export const RequestBackup = defineCommand({
  roles: ["operator", "member"],
  id: ClusterName,
  type: "RequestBackup",
  fields: { cause: text(128) },
});
/** Refused: `conflict` when one of a later index is recorded. */
export const RecordBackup = defineCommand({ ...member, type: "RecordBackup", fields: recorded });
export const FailBackup = defineCommand({ ...member, type: "FailBackup", fields: failed });
export const RecordPush = defineCommand({
  ...member,
  type: "RecordPush",
  fields: { ...pushed, as: Schema.optionalKey(CommitId) },
});
export const FailPush = defineCommand({ ...member, type: "FailPush", fields: pushFailed });
export const RecordArtifactCopies = defineCommand({ ...member, type: "RecordArtifactCopies", fields: artifactCopies });
export const RecordDrill = defineCommand({ roles: ["operator"], id: ClusterName, type: "RecordDrill", fields: drill });
