import * as Schema from "effect/Schema";
import { effects } from "../../kernel/condition.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, listOf, matching, text, Timestamp } from "../../kernel/fields.ts";
import { costKinds } from "../../kernel/remedy.ts";
import { Cause } from "./cause.ts";
import { remediesMax } from "./names.ts";
import { Severity } from "../../kernel/finding-shapes.ts";

export const summaryCharsMax = 400;
export const whenCharsMax = 200;
export const subjectsMax = 20_000;

export const RuleName = matching(
  /^[a-z](?:[a-z0-9-]{0,38}[a-z0-9])?$/,
  "1 to 40 lower-case letters, digits and inner hyphens, a letter first",
);
export const Pattern = matching(/^[a-z0-9*-]{1,40}:[!-~]{1,256}$/, "RULE:SUBJECT, in which * stands for any text");
export const Note = text(200);
export const Subjects = listOf(text(256), subjectsMax);

export const Next = Schema.Struct({ when: text(whenCharsMax), command: text(400) });
export const Action = Schema.Struct({
  label: text(40),
  method: Schema.Literal("POST"),
  path: text(1_024),
  body: Schema.NullOr(Schema.Record(Schema.String, Schema.Union([Schema.String, Schema.Finite, Schema.Boolean]))),
  /** A field of the body that the person must fill with a reason. */
  asks: Schema.NullOr(text(40)),
});

/** What an alert says. */
export const statement = {
  severity: Severity,
  summary: text(summaryCharsMax),
  next: Next,
  needsPerson: Schema.Boolean,
  action: Schema.NullOr(Action),
};

export const Remedy = Schema.Struct({
  ...Next.fields,
  cost: Schema.optionalKey(Schema.Struct({ kind: Schema.Literals(costKinds), text: text(200) })),
  action: Schema.optionalKey(Action),
});
export const Effect = Schema.Literals(effects);

/** What is stored. `detail` needs the feature `findings`. Its first remedy is the statement's `next`. */
export const storedStatement = {
  ...statement,
  detail: Schema.optionalKey(
    Schema.Struct({ effect: Effect, origin: Schema.NullOr(text(300)), remedies: listOf(Remedy, remediesMax) }),
  ),
};
export type Statement = Schema.Struct<typeof storedStatement>["Type"];

/** For how long the finding had held when its alert was raised. */
export const HeldMs = Schema.optionalKey(between(0, Number.MAX_SAFE_INTEGER));

/**
 * Why an alert was resolved. `well`: the subject was seen healthy. `gone`: the subject was removed, or the rule no longer covers it.
 * `rule`: the rule was switched off or removed.
 */
export const Resolution = Schema.Literals(["well", "gone", "rule"]);
export type Resolution = typeof Resolution.Type;

/** `noun` is that of the alert's subject. `subjects` is set for an overflow, the alert that many subjects share (names.ts). */
export const AlertRaised = defineEvent({
  type: "AlertRaised",
  fields: {
    ...storedStatement,
    heldMs: HeldMs,
    noun: text(40),
    silenced: Schema.Boolean,
    subjects: Schema.optionalKey(Subjects),
  },
});
export const AlertChanged = defineEvent({
  type: "AlertChanged",
  fields: { ...storedStatement, added: Schema.optionalKey(Subjects), removed: Schema.optionalKey(Subjects) },
});
export const AlertResolved = defineEvent({ type: "AlertResolved", fields: { why: Resolution } });
export const AlertAcknowledged = defineEvent({ type: "AlertAcknowledged", fields: { note: Note } });
export const AlertSilenced = defineEvent({ type: "AlertSilenced", fields: {} });
export const AlertUnsilenced = defineEvent({ type: "AlertUnsilenced", fields: {} });
export const AlertForgotten = defineEvent({ type: "AlertForgotten", fields: {} });
export const AlertExplained = defineEvent({
  type: "AlertExplained",
  fields: { cause: Cause },
});

export const alertEvents = [
  AlertRaised,
  AlertChanged,
  AlertResolved,
  AlertAcknowledged,
  AlertSilenced,
  AlertUnsilenced,
  AlertForgotten,
  AlertExplained,
];
export type AlertEvent = EventOf<(typeof alertEvents)[number]>;

/** The id is the pattern. */
export const SilenceSet = defineEvent({
  type: "SilenceSet",
  fields: {
    until: Timestamp,
    because: Note,
    /** That of the pattern's subject, or `noApplication`. Only with the feature `reusedNames`. */
    application: Schema.optionalKey(text(128)),
  },
});
export const SilenceEnded = defineEvent({ type: "SilenceEnded", fields: {} });

export const silenceEvents = [SilenceSet, SilenceEnded];
export type SilenceEvent = EventOf<(typeof silenceEvents)[number]>;
