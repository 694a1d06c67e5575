import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { text } from "../../kernel/fields.ts";
import { DatabaseReport } from "./events.ts";

/** `isGone`: an instance runs on the volume, which has no data folder of a database any more. */
export const ReportDatabase = defineCommand({
  type: "ReportDatabase",
  roles: ["agent"],
  id: text(128),
  fields: { stamp: Stamp, state: Schema.Union([DatabaseReport, Schema.Struct({ isGone: Schema.Literal(true) })]) },
});
/** Takes the next step for one volume's database. It is planned inside the command, so it rests on no earlier read. */
export const ReviewDatabase = defineCommand({ type: "ReviewDatabase", roles: ["member"], id: text(128), fields: {} });
