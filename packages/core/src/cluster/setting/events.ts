/** What happens to settings. */
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Json, text } from "../../kernel/fields.ts";

export const descriptionCharsMax = 512;

/** The setting has this value from now on, whether it existed before or not. */
export const SettingChanged = defineEvent({
  type: "SettingChanged",
  fields: { value: Json, description: text(descriptionCharsMax) },
});

export const SettingRemoved = defineEvent({ type: "SettingRemoved", fields: {} });

export const settingEvents = [SettingChanged, SettingRemoved];
export type SettingEvent = EventOf<(typeof settingEvents)[number]>;
