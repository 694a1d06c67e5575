/** Where a receiver's messages go, and which alerts it wants. Everybody who reads the log reads this, so credentials are references. */
import * as Schema from "effect/Schema";
import { Pattern } from "../alert/events.ts";
import { Severity } from "../../kernel/finding-shapes.ts";
import { between, listOf, matching, NodeName, text } from "../../kernel/fields.ts";

const optional = Schema.optionalKey;
const dayMs = 86_400_000;

const reference = String.raw`\$\{secrets:alerts/[^\s{}]{1,240}\}`;
const plainUrl = String.raw`https?://[^\s/@?#$]{1,260}(?:/[^\s?#$]{0,512})?`;

const Reference = matching(
  new RegExp(`^${reference}$`),
  "a reference to a secret under alerts/, such as ${secrets:alerts/token}",
);
const PlainUrl = matching(new RegExp(`^${plainUrl}$`), "http[s]://HOST[:PORT][/PATH]");
const Url = matching(
  new RegExp(`^(?:${plainUrl}|${reference})$`),
  "http[s]://HOST[:PORT][/PATH]; store one with a password or a query as a secret, and write ${secrets:alerts/NAME}",
);
const Mailbox = matching(
  /^[\w.!#$%&'*+/=?^{|}~-]{1,64}@[A-Za-z0-9.-]{1,253}$/,
  "an address such as ops@example.org, without a name",
);

/** PEM. Without it the system's authorities check the server. */
const ca = optional(text(16_384));

const target = <const T extends string, const F extends Schema.Struct.Fields>(type: T, fields: F) =>
  Schema.Struct({ type: Schema.Literal(type), ...fields });

export const Target = Schema.Union([
  target("webhook", { url: Url, secret: optional(Reference), token: optional(Reference), ca }),
  target("slack", { url: Reference, ca }),
  target("matrix", {
    url: PlainUrl,
    room: matching(/^![!-~]{1,254}$/, "a room's id, such as !abc:example.org"),
    token: Reference,
    ca,
  }),
  target("pagerduty", { url: optional(PlainUrl), token: Reference, ca }),
  target("email", {
    url: matching(
      /^smtps?:\/\/(?:[A-Za-z0-9.-]{1,253}|\[[0-9A-Fa-f:.]{2,45}\])(?::\d{1,5})?$/,
      "smtp://HOST[:PORT] or smtps://HOST[:PORT]",
    ),
    from: Mailbox,
    to: listOf(Mailbox, 20).check(Schema.isMinLength(1, { expected: "at least one address" })),
    user: optional(matching(/^[!-~]{1,128}$/, "1 to 128 characters without spaces")),
    password: optional(Reference),
    ca,
  }),
  target("command", {
    program: matching(/^[A-Za-z0-9][\w.-]{0,63}$/, "the name of a file in the folder alert-commands, without a path"),
    node: optional(NodeName),
  }),
  target("heartbeat", { url: Url, everyMs: between(1_000, dayMs), ca }),
]);
export type Target = typeof Target.Type;

export const ReceiverSpec = Schema.Struct({
  target: Target,
  /** The lowest severity that it is told of. */
  severity: Severity,
  /** Patterns of the alerts that it wants. Empty: all alerts. */
  only: listOf(Pattern, 32),
  /** How long a notification is delayed, so that further alerts can join the same message. */
  groupMs: between(0, 3_600_000),
  /** 0: no reminders. */
  repeatMs: between(0, 7 * dayMs),
});
export type ReceiverSpec = typeof ReceiverSpec.Type;
