/** Sinks that get a copy of the audit chain. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, matching, text, Timestamp } from "../../kernel/fields.ts";
import { Collector } from "../../monitoring/metrics-export/events.ts";
import { hostPattern, MaxLagMs, SyslogTarget } from "../../monitoring/sink/fields.ts";
import { faultCharsMax } from "../../monitoring/sink/limits.ts";

const { ca, headers } = Collector.fields;

export const SinkFolder = matching(/^\/[^\p{Cc}]{0,512}$/u, "an absolute path");
export const SinkUrl = matching(
  new RegExp(`^https://${hostPattern}(?::\\d{1,5})?/[\\w./~%-]{0,256}$`),
  "https://HOST[:PORT]/PATH",
);

export const SinkTarget = Schema.Union([
  Schema.Struct({ type: Schema.Literal("file"), folder: SinkFolder }),
  SyslogTarget,
  Schema.Struct({ type: Schema.Literal("https"), url: SinkUrl, ca, headers }),
]);
export type SinkTarget = typeof SinkTarget.Type;

export const SinkSpec = Schema.Struct({
  target: SinkTarget,
  /** It lags when an entry has waited for it this long. */
  maxLagMs: MaxLagMs,
  /** While it lags, risky operations wait. */
  gate: Schema.Boolean,
});
export type SinkSpec = typeof SinkSpec.Type;

export const progress = {
  /** The sink has every entry up to this index. */
  cursor: Index,
  /** The time of the oldest entry that it lacks. Null while it keeps up. */
  behindSince: Schema.NullOr(Timestamp),
  fault: Schema.NullOr(text(faultCharsMax)),
};

export const AuditSinkSet = defineEvent({ type: "AuditSinkSet", fields: { spec: SinkSpec } });
export const AuditSinkRemoved = defineEvent({ type: "AuditSinkRemoved", fields: {} });
export const AuditSinkReported = defineEvent({ type: "AuditSinkReported", fields: progress });
/** These entries were compacted before the sink had them. */
export const AuditSinkSkipped = defineEvent({ type: "AuditSinkSkipped", fields: { from: Index, to: Index } });

export const sinkEvents = [AuditSinkSet, AuditSinkRemoved, AuditSinkReported, AuditSinkSkipped];
export type SinkEvent = EventOf<(typeof sinkEvents)[number]>;
