import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, listOf, matching } from "../../kernel/fields.ts";

export const HeaderName = matching(
  /^(?!(?:host|connection|transfer-encoding|content-.*)$)[a-z0-9-]{1,64}$/,
  "a header's name, in lower case",
);

const Header = Schema.Struct({
  name: HeaderName,
  /** Always a reference: headers are where collectors take their credentials. */
  value: matching(/^\$\{secrets:alerts\/[\w./#-]{1,256}\}$/, "a reference such as ${secrets:alerts/otlp}"),
});

/** Where every member sends its metrics by OTLP over HTTP. */
export const Collector = Schema.Struct({
  url: matching(
    /^https?:\/\/(?:[A-Za-z0-9.-]{1,253}|\[[0-9A-Fa-f:]{2,45}\])(?::\d{1,5})?\/[\w./~%-]{0,256}$/,
    "http://HOST:PORT/v1/metrics, or https://…",
  ),
  everyMs: between(1_000, 3_600_000),
  headers: listOf(Header, 8),
  /** PEM. Without it the system's authorities count. */
  ca: Schema.optionalKey(matching(/^-----BEGIN CERTIFICATE-----[\w\s+/=-]{1,32000}$/, "certificates in PEM")),
});
export type Collector = typeof Collector.Type;

export const MetricsExportSet = defineEvent({ type: "MetricsExportSet", fields: { collector: Collector } });
export const MetricsExportRemoved = defineEvent({ type: "MetricsExportRemoved", fields: {} });

export const metricsExportEvents = [MetricsExportSet, MetricsExportRemoved];
export type MetricsExportEvent = EventOf<(typeof metricsExportEvents)[number]>;
