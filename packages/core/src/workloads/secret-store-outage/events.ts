import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { diagnostic } from "../../kernel/fields.ts";

export const Why = diagnostic(500);

export const SecretStoreOutageBegun = defineEvent({ type: "SecretStoreOutageBegun", fields: { why: Why } });
export const SecretStoreOutageEnded = defineEvent({ type: "SecretStoreOutageEnded", fields: {} });

export const outageEvents = [SecretStoreOutageBegun, SecretStoreOutageEnded];
export type OutageEvent = EventOf<(typeof outageEvents)[number]>;
