import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { Index, text } from "../../kernel/fields.ts";
import { LoadFault } from "./events.ts";

/** `index` is that of the order which it answers. */
export const ReportSuccessor = defineCommand({
  type: "ReportSuccessor",
  roles: ["agent"],
  id: text(128),
  fields: {
    stamp: Stamp,
    state: Schema.Struct({ index: Index, fault: LoadFault, isFinal: Schema.optionalKey(Schema.Literal(true)) }),
  },
});
