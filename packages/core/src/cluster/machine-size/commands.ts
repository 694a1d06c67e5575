import { defineCommand } from "../../kernel/define.ts";
import { text } from "../../kernel/fields.ts";
import { MachineSize } from "./events.ts";

export const RecordMachineSize = defineCommand({
  type: "RecordMachineSize",
  roles: ["member"],
  id: text(64),
  fields: MachineSize.fields,
});
