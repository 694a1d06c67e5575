/** What can be asked of settings. */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { Json, SettingKey, text } from "../../kernel/fields.ts";
import { descriptionCharsMax } from "./events.ts";

/** Refused: `invalid` (a known threshold's value), `conflict` (warning not below critical), `too_many` settings, `too_large` in all. */
export const SetSetting = defineCommand({
  type: "SetSetting",
  roles: ["operator"],
  id: SettingKey,
  fields: { value: Json, description: Schema.optional(text(descriptionCharsMax)) },
});

/** Refused: `not_found`, `conflict` (the default that then counts does not fit its partner). */
export const RemoveSetting = defineCommand({ type: "RemoveSetting", roles: ["operator"], id: SettingKey, fields: {} });
