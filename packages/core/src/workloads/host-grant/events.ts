import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { listOf } from "../../kernel/fields.ts";
import { hostAccessKinds } from "../spec/privileges.ts";

export const HostGrant = Schema.Struct({ access: listOf(Schema.Literals(hostAccessKinds), hostAccessKinds.length) });
export type HostGrant = typeof HostGrant.Type;

/** The id is an application's name, and `access` all that it has from now on. */
export const HostGrantSet = defineEvent({ type: "HostGrantSet", fields: HostGrant.fields });
export const HostGrantRemoved = defineEvent({ type: "HostGrantRemoved", fields: {} });

export const hostGrantEvents = [HostGrantSet, HostGrantRemoved];
export type HostGrantEvent = EventOf<(typeof hostGrantEvents)[number]>;
