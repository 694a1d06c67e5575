/** The id is the vendor's name of the size. */
import * as Schema from "effect/Schema";
import { defineEvent } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";
import { Index, text } from "../../kernel/fields.ts";

export const MachineSize = Schema.Struct({ cpus: Index, memoryMiB: Index, disksMax: Index, diskKind: text(64) });
export type MachineSize = typeof MachineSize.Type;

export const MachineSizeRecorded = defineEvent({
  type: "MachineSizeRecorded",
  level: levelFor("cloudDisks"),
  fields: MachineSize.fields,
});
