import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { between, listOf, text, Timestamp } from "../../kernel/fields.ts";
import { HeldMs, Note, Pattern, Resolution, RuleName, storedStatement, Subjects } from "./events.ts";
import { separateMax } from "./names.ts";
import { Cause } from "./cause.ts";

const subject = text(256);
export const Firing = Schema.Struct({ subject, ...storedStatement, heldMs: HeldMs, subjects: Schema.optionalKey(Subjects) });
export type Firing = typeof Firing.Type;

/** States which alerts of the rule should fire, and which are resolved. An alert that is so already makes no event. */
export const JudgeAlerts = defineCommand({
  type: "JudgeAlerts",
  roles: ["member"],
  id: RuleName,
  fields: {
    noun: text(40),
    firing: listOf(Firing, separateMax + 1),
    resolved: listOf(Schema.Struct({ subject, why: Resolution }), separateMax + 1),
  },
});
/** Keeps the cause with an alert that fires. `since` is the row's, so that a late answer cannot explain a later episode. */
export const ExplainAlert = defineCommand({
  type: "ExplainAlert",
  roles: ["member"],
  id: text(300),
  fields: { since: Timestamp, cause: Cause },
});
export const ForgetAlert = defineCommand({ type: "ForgetAlert", roles: ["member"], id: text(300), fields: {} });

/** Answer `{alerts}`: the ids that fire and match. */
export const AcknowledgeAlerts = defineCommand({
  type: "AcknowledgeAlerts",
  roles: ["operator"],
  id: Pattern,
  fields: { note: Note },
});

export const silenceFields = { forMs: between(1_000, 30 * 86_400_000), because: Note };
/** Answer `{alerts, until}`. */
export const SilenceAlerts = defineCommand({ type: "SilenceAlerts", roles: ["operator"], id: Pattern, fields: silenceFields });
export const EndSilence = defineCommand({ type: "EndSilence", roles: ["operator", "member"], id: Pattern, fields: {} });
