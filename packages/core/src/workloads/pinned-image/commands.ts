import { defineCommand } from "../../kernel/define.ts";
import { hex } from "../../kernel/fields.ts";
import { pinnedImageFields } from "./events.ts";

export const RecordPinnedImage = defineCommand({
  type: "RecordPinnedImage",
  roles: ["member"],
  id: hex(32, 32),
  fields: pinnedImageFields,
});
