import * as Schema from "effect/Schema";
import { Stamp } from "../agent/events.ts";
import { defineCommand } from "../kernel/define.ts";
import { Index, text } from "../kernel/fields.ts";

/** `deleted`: the index of the order that the node has carried out. */
export const ReportVolume = defineCommand({
  type: "ReportVolume",
  roles: ["agent"],
  id: text(128),
  fields: { stamp: Stamp, state: Schema.Struct({ deleted: Index }) },
});
/** Its instance starts with an empty one next time, on any node. */
export const DeleteVolume = defineCommand({
  type: "DeleteVolume",
  roles: ["operator"],
  tenants: "own",
  id: text(128),
  fields: {},
});
