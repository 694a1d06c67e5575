/** The events of a change of a database's password. Their id is that of the service, or of a workload that belongs to no application. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";
import { diagnostic, Index, listOf, NodeName, text } from "../../kernel/fields.ts";
import { SecretPath } from "../../workloads/secret/events.ts";

const level = levelFor("databases");

export const changedSecretsMax = 32;

/** Why the database has kept its password, or null if it has the new one. */
export const PasswordFault = Schema.NullOr(diagnostic(500));

/** `staged` are the secrets that this entry sets. Without any, the logins only get the values that their secrets have already. */
export const PasswordChangeBegun = defineEvent({
  type: "PasswordChangeBegun",
  level,
  fields: {
    volume: text(128),
    /** Each of the service's variables stands for one login, and holds that secret. */
    logins: listOf(Schema.Struct({ variable: text(64), secret: SecretPath }), 4),
    staged: listOf(Schema.Struct({ path: SecretPath, revision: Index }), changedSecretsMax),
    node: NodeName,
  },
});
/** The volume has moved before the change was made. */
export const PasswordChangeMoved = defineEvent({ type: "PasswordChangeMoved", level, fields: { node: NodeName } });
/** `restarted` are the workloads that this entry restarts. */
export const PasswordChangeEnded = defineEvent({
  type: "PasswordChangeEnded",
  level,
  fields: { fault: PasswordFault, restarted: Schema.Array(text(128)) },
});
export const PasswordChangeForgotten = defineEvent({ type: "PasswordChangeForgotten", level, fields: {} });

export const passwordChangeEvents = [PasswordChangeBegun, PasswordChangeMoved, PasswordChangeEnded, PasswordChangeForgotten];
export type PasswordChangeEvent = EventOf<(typeof passwordChangeEvents)[number]>;
