/** The tables `[alert_rules.NAME]` and `[receivers.NAME]`. */
import * as Schema from "effect/Schema";
import { choice, defaulted, optional, required, truth, type Value } from "../../metal/objects/keys.ts";
import { RuleSettings } from "../../monitoring/alert-rule/events.ts";
import { kinds } from "../../monitoring/alert-rule/kinds.ts";
import { asPattern } from "../../monitoring/alert/names.ts";
import { ReceiverSpec, Target } from "../../monitoring/receiver/target.ts";
import { listOf } from "../../kernel/fields.ts";
import { authority, defineTable, formsOf, lowerName, texts, time } from "./table.ts";

const dayMs = 86_400_000;

/** TOML has no null. */
const level: Value<number | null> = {
  schema: Schema.NullOr(Schema.Finite),
  rule: 'a number, or "none"',
  json: { type: ["number", "string"] },
  read: (written) => (written === "none" ? null : written),
  write: (stored: number | null) => stored ?? "none",
};
const band: Value<number> = { schema: RuleSettings.fields.band.schema, rule: "a number from 0 on", json: { type: "number" } };

export const alertRules = defineTable({
  noun: "alert-rule",
  doc: "Your own [alert rules](../handbook/alerts.md), and what differs of a built-in one, as by `aether alert rule set`.",
  name: lowerName,
  max: 200,
  value: formsOf(RuleSettings, {
    enabled: optional(truth, "false", "`false` switches the rule off."),
    kind: optional(choice(...kinds), '"above"', "How it watches. Your own rule needs one."),
    measure: ['"cpu"', "a measure that `aether alert rule set --help` lists", "What it watches."],
    condition: ['"node-lost"', "the name of a built-in condition", "For the kind `condition`."],
    warning: optional(level, "80", "The level of a warning, in the measure's unit. Percentages go from 0 to 100."),
    critical: optional(level, "95", "The level of a critical alert."),
    band: optional(band, "5", "How far the measure must come back before the alert ends."),
    overMs: optional(time(20_000, dayMs), '"30m"', "For `rises` and `falls`: the time over which the change is taken."),
    severity: optional(choice("warning", "critical"), '"critical"', "For the kinds without levels."),
    forMs: optional(time(0, dayMs), '"5m"', "It fires after so long."),
    clearMs: optional(time(0, dayMs), '"1m"', "It ends after so long."),
    scope: ['"pool:gpu"', "node:NAME, label:KEY=VALUE, class:NAME or pool:NAME", "Only these nodes."],
    subjects: ['"web-*"', "a name, in which * stands for any text", "Only these subjects."],
  }),
  toSpec: (keys) => keys,
  fromSpec: (spec) => spec as object,
});

const reference = "a reference to a secret under alerts/";
const mailbox = "an address without a name";
const mailboxes = listOf(Target.members[4].fields.from, 20).check(Schema.isMinLength(1));
const patterns: Value<readonly string[]> = {
  ...texts(ReceiverSpec.fields.only, "RULE or RULE:SUBJECT, in which * stands for any text"),
  read: (written) =>
    Array.isArray(written) ? written.map((each: unknown) => (typeof each === "string" ? asPattern(each) : each)) : written,
};

export const receivers = defineTable({
  noun: "receiver",
  doc: "Who is [told of alerts](../handbook/alerts.md), as by `aether alert receiver set`. Each type takes only its own keys.",
  name: lowerName,
  max: 32,
  value: formsOf(
    Target,
    {
      type: ['"webhook"', "webhook, slack, matrix, pagerduty, email, command or heartbeat", "How it is told."],
      url: [
        '"https://hooks.example.org/aether"',
        `a URL without password and query, or ${reference}; slack takes only the reference, and email smtp[s]://HOST[:PORT]`,
        "For all but `command`. `pagerduty` has a default.",
      ],
      secret: ['"${secrets:alerts/hook}"', reference, "For `webhook`: it signs the requests."],
      token: ['"${secrets:alerts/token}"', reference, "For `matrix` and `pagerduty`, and optional for `webhook`."],
      ca: authority,
      room: ['"!abc:example.org"', "a room's id", "For `matrix`."],
      from: ['"aether@example.org"', mailbox, "For `email`."],
      to: required(texts(mailboxes, "1 to 20 addresses without names"), '["ops@example.org"]', "For `email`."),
      user: ['"aether"', "a text without spaces", "For `email`, with `password`."],
      password: ['"${secrets:alerts/smtp}"', reference, "For `email`, with `user`."],
      program: ['"page-oncall"', "the name of a file in the folder alert-commands", "For `command`."],
      node: ['"n1"', "a node's name", "For `command`: where it runs, if not on the leader."],
      everyMs: defaulted(time(1_000, dayMs), "1m", '"5m"', "For `heartbeat`."),
    },
    {
      severity: defaulted(choice("warning", "critical"), "warning", '"critical"', "The lowest that it is told of."),
      only: defaulted(patterns, [], '["disk", "workload-*:web"]', "The alerts that it wants. Empty: all."),
      groupMs: defaulted(time(0, 3_600_000), "30s", '"2m"', "A message waits so long for further alerts."),
      repeatMs: defaulted(time(0, 7 * dayMs), "4h", '"0s"', "Between reminders. 0s: none."),
    },
  ) as Value<Omit<ReceiverSpec, "target">>,
  toSpec: ({ severity, only, groupMs, repeatMs, ...target }): ReceiverSpec => ({
    target: target as Target,
    severity,
    only,
    groupMs,
    repeatMs,
  }),
  fromSpec: ({ target, ...spec }) => ({ ...target, ...spec }),
});
