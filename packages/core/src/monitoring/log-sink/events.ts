/** Sinks that get the lines of all workloads. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { listOf, matching } from "../../kernel/fields.ts";
import { Collector, HeaderName } from "../metrics-export/events.ts";
import { hostPattern, MaxLagMs, SyslogAddress, SyslogTarget } from "../sink/fields.ts";

/** Every agent gets these secrets, so they have a folder of their own: a sink cannot hand the nodes any other. */
const Header = Schema.Struct({
  name: HeaderName,
  value: matching(/^\$\{secrets:log-sinks\/\w[\w-]{0,63}(?:#[\w.-]{1,64})?\}$/, "a reference such as ${secrets:log-sinks/token}"),
});

export const OtlpTarget = Schema.Struct({
  type: Schema.Literal("otlp"),
  url: matching(
    new RegExp(`^https?://${hostPattern}(?::\\d{1,5})?/[\\w./~%-]{0,256}$`),
    "http://HOST:PORT/v1/logs, or https://…",
  ),
  ca: Collector.fields.ca,
  headers: listOf(Header, 8),
});

export const LogSinkTarget = Schema.Union([
  SyslogTarget,
  /** Without TLS. */
  Schema.Struct({ type: Schema.Literal("plain-syslog"), address: SyslogAddress }),
  OtlpTarget,
]);
export type LogSinkTarget = typeof LogSinkTarget.Type;

export const LogSinkSpec = Schema.Struct({ target: LogSinkTarget, maxLagMs: MaxLagMs });
export type LogSinkSpec = typeof LogSinkSpec.Type;

export const LogSinkSet = defineEvent({ type: "LogSinkSet", fields: { spec: LogSinkSpec } });
export const LogSinkRemoved = defineEvent({ type: "LogSinkRemoved", fields: {} });

export const logSinkEvents = [LogSinkSet, LogSinkRemoved];
export type LogSinkEvent = EventOf<(typeof logSinkEvents)[number]>;
