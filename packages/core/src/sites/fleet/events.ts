/** What a hub records of its sites. A heartbeat that changes nothing is no event. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { text, Timestamp } from "../../kernel/fields.ts";
import { identityFields, Position, Summary } from "./statement.ts";

export const SiteIdentity = Schema.Struct(identityFields);
export type SiteIdentity = typeof SiteIdentity.Type;

/** A person has added or replaced it, or its own key has signed its recovery or its next key. */
export const SiteTrusted = defineEvent({ type: "SiteTrusted", fields: identityFields });
export const SiteRemoved = defineEvent({ type: "SiteRemoved", fields: {} });

/** `asOf`: when the summary was true, by the hub's clock. */
export const SiteReported = defineEvent({
  type: "SiteReported",
  fields: { position: Position, summary: Summary, via: Schema.Literals(["network", "file"]), asOf: Timestamp },
});
/** Both fields are those of its last heartbeat, so that no earlier file counts as newer. */
export const lastHeardFields = { position: Position, asOf: Timestamp };
export const SiteFellSilent = defineEvent({ type: "SiteFellSilent", fields: lastHeardFields });
export const SiteConflictFound = defineEvent({ type: "SiteConflictFound", fields: { why: text(400) } });
export const SiteReportForgotten = defineEvent({ type: "SiteReportForgotten", fields: {} });

export const reportEvents = [SiteReported, SiteFellSilent, SiteConflictFound, SiteReportForgotten];
export type ReportEvent = EventOf<(typeof reportEvents)[number]>;
