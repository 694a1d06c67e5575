import { defineCommand } from "../../kernel/define.ts";
import { ClusterName, Index } from "../../kernel/fields.ts";
import { hostRecordFields } from "./events.ts";

/** `replaces` is the revision that the change was decided on, 0 for the first record. Refused: `not_found`, `stale`. */
export const RecordHosts = defineCommand({
  type: "RecordHosts",
  roles: ["operator"],
  id: ClusterName,
  fields: { ...hostRecordFields, replaces: Index },
});
