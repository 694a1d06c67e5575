import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { matching } from "../../kernel/fields.ts";
import { Name } from "../spec/spec.ts";

/** The store's own name for a version: a number or a random id, from which the value does not follow. */
export const StoreVersion = matching(/^[!-~]{1,128}$/, "a version");

/** The first version that is seen of a secret restarts and signals no workload. */
export const SecretVersionSeen = defineEvent({ type: "SecretVersionSeen", fields: { version: StoreVersion } });
/** Like `SecretAnnounced`. */
export const SecretVersionAnnounced = defineEvent({
  type: "SecretVersionAnnounced",
  fields: { upTo: Schema.optionalKey(Name) },
});
export const SecretVersionForgotten = defineEvent({ type: "SecretVersionForgotten", fields: {} });

export const secretVersionEvents = [SecretVersionSeen, SecretVersionAnnounced, SecretVersionForgotten];
export type SecretVersionEvent = EventOf<(typeof secretVersionEvents)[number]>;
