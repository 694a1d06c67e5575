import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { matching, text } from "../../kernel/fields.ts";
import { Name } from "../../workloads/spec/spec.ts";

/** As a caller gives it. For a tenant's people @TENANT is added, so two tenants never share an owner. */
export const OwnerName = matching(/^[A-Za-z0-9][\w.:/-]{0,62}$/, "1 to 63 letters, digits and . _ : / -");
/** What becomes of another's change. */
export const OnDrift = Schema.Literals(["refuse", "record"]);

/** `tenant`: that of the object. */
export const Ownership = Schema.Struct({ owner: text(128), tenant: Schema.NullOr(Name), onDrift: OnDrift });
export type Ownership = typeof Ownership.Type;

/** The owner has applied the object, so this also ends its drift. */
export const OwnerSet = defineEvent({ type: "OwnerSet", fields: Ownership.fields });
export const OwnerRemoved = defineEvent({ type: "OwnerRemoved", fields: {} });
/** Another has changed the object in this entry, whose actor is the author. */
export const DriftRecorded = defineEvent({ type: "DriftRecorded", fields: { command: text(64) } });

export const ownershipEvents = [OwnerSet, OwnerRemoved, DriftRecorded];
export type OwnershipEvent = EventOf<(typeof ownershipEvents)[number]>;
