/** gRPC in HAProxy. A failed call has the HTTP status 200; `grpc-status` stands in the header if nothing else was sent, else in the trailer. */
import { embed } from "@aether/core/internal/kernel/programs/embed";

/**
 * UNKNOWN, DEADLINE_EXCEEDED, UNIMPLEMENTED, INTERNAL, UNAVAILABLE and DATA_LOSS: those that google/rpc/code.proto maps to an HTTP
 * status from 500 on. The others are the client's fault, like 4xx.
 */
const failures = [2, 4, 12, 13, 14, 15];

/** Counts a failed call in the counter `gpc0` of the stick table's entry for its latency. */
export const grpcHeaderRule = `http-response sc-inc-gpc0(0) if { res.hdr(grpc-status) -m str ${failures.join(" ")} } { status 200 }`;

/**
 * Each call gets a connection to itself, which the next call uses again. On a shared one, a slow client would hold up the calls of
 * others. And 2.6.12 ends it with all its calls when a trailer waits in a full buffer ("BUG/MEDIUM: mux-h2: Report too large HEADERS
 * frame only when rxbuf is empty"). Connections are pooled by `sni` also without TLS, and the filter gives each running call another.
 */
export const http2ServerOptions = " proto h2 sni var(txn.slot)";

export const grpcScriptFile = "grpc.lua";

export const grpcScript = embed(import.meta.url, "./grpc.lua");
