/** One export to a collector: https://opentelemetry.io/docs/specs/otlp/#otlphttp */
import { STATUS_CODES } from "node:http";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { exchange } from "@aether/cloud/internal/http/outbound";
import type { Collector } from "@aether/core/internal/monitoring/metrics-export/events";

const answerLimits = { withinMs: 60_000, bytesMax: 1024 * 1024 };

/** Rejects with a message for people. It repeats no text of the collector's, which may repeat a header. No redirect is followed. */
export async function postOtlp(
  { url, ca }: Collector,
  credentials: Readonly<Record<string, string>>,
  request: unknown,
  signal: AbortSignal,
): Promise<void> {
  const body = await promisify(gzip)(JSON.stringify(request));
  const headers = {
    ...credentials,
    "content-type": "application/json",
    "content-encoding": "gzip",
  };
  const { status, body: answer } = await exchange(url, { method: "POST", headers, body, ca, signal, ...answerLimits });
  if (status < 200 || status > 299) throw new Error(`it answers ${status} ${STATUS_CODES[status] ?? ""}`.trim());
  const rejected = Number(/"rejectedDataPoints"\s*:\s*"?(\d+)/.exec(answer.toString())?.[1] ?? 0);
  if (rejected > 0) throw new Error(`it has rejected ${rejected} data points`);
}
