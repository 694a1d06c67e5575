/** The transport to vendors and registries, over the outbound client. */
import { isLoopback, isMetadataHost } from "./endpoints.ts";
import { exchange } from "./outbound.ts";
import { Pool } from "./pool.ts";
import type { Outcome, Transport } from "./transport.ts";

export interface TransportLimits {
  readonly connectMs: number;
  /** From the first byte sent to the last byte received. */
  readonly exchangeMs: number;
  readonly responseBytesMax: number;
  /** Connections to one origin; more requests wait their turn inside the exchange's time. */
  readonly connections: number;
}

export const defaultTransportLimits: TransportLimits = {
  connectMs: 10_000,
  exchangeMs: 60_000,
  responseBytesMax: 16 * 1024 * 1024,
  connections: 16,
};

/** A metadata service is local, so it accepts at once or not at all: outside a cloud, nothing has its address. */
const metadataConnectMs = 1_000;

/** How long a connection to this address may take to come about. */
export const connectMsTo = (url: URL, { connectMs }: TransportLimits): number =>
  isMetadataHost(url) ? Math.min(connectMs, metadataConnectMs) : connectMs;

export interface HttpTransport extends Transport {
  readonly close: () => Promise<void>;
}

/** `ca` (PEM) is trusted in place of the system's authorities: for a private gateway. */
export function makeHttpTransport(limits: TransportLimits = defaultTransportLimits, ca?: string): HttpTransport {
  const pool = new Pool(limits.connections);
  const { exchangeMs: withinMs, responseBytesMax: bytesMax } = limits;
  return {
    send: async ({ url, method, headers, body }, signal) => {
      // endpoints.ts already requires TLS. This check keeps a URL from any other source from sending a token in clear text.
      if (url.protocol !== "https:" && !isLoopback(url) && !isMetadataHost(url))
        throw new Error(`a request to ${url.origin} without TLS`);
      const bounds = { withinMs, bytesMax, connectMs: connectMsTo(url, limits), signal };
      try {
        const response = await exchange(url, { method, headers, body: body ?? undefined, ca, pool, ...bounds });
        return { kind: "answered", response };
      } catch (error) {
        signal.throwIfAborted();
        return unanswered(error, url, bytesMax);
      }
    },
    close: () => Promise.resolve(pool.close()),
  };
}

/** Errors that occur before any byte of the request is sent: connection, DNS, TLS trust. After any other, the request may have arrived. */
const neverSent: ReadonlySet<string> = new Set([
  "ECONNREFUSED",
  "ENOTFOUND",
  "EAI_AGAIN",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "ERR_CONNECT_TIMEOUT",
  "ERR_PROXY",
  "ERR_PROXY_SETTING",
  "CERT_HAS_EXPIRED",
  "CERT_NOT_YET_VALID",
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
  "ERR_TLS_CERT_ALTNAME_INVALID",
]);

function unanswered(error: unknown, { host }: URL, bytesMax: number): Outcome {
  if (!(error instanceof Error)) throw error;
  const code = "code" in error && typeof error.code === "string" ? error.code : null;
  // An error without a code, or a TypeError, is a bug here and not a network failure.
  if (code === null || error instanceof TypeError) throw error;
  if (code === "ERR_TOO_LARGE") return { kind: "oversized", bytesMax };
  const message = /TIME(D?OUT)/.test(code) ? `${host}: ${error.message}` : error.message || code;
  return { kind: "unanswered", maybeApplied: !neverSent.has(code), code, message };
}
