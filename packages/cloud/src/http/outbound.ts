/**
 * The one client for HTTP that leaves the cluster: it knows proxies and private authorities, and limits time and size. It follows no
 * redirect and repeats nothing. The lint rule `one-http-client` lists the clients of the cluster's own machines, which know no proxy.
 */
import type { X509Certificate } from "node:crypto";
import * as http from "node:http";
import * as https from "node:https";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { TLSSocket } from "node:tls";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { proxyFor, type Environment, type Proxy } from "./proxy.ts";
import { trustSystemAuthorities } from "./system-authorities.ts";

export type { Environment };

export interface OutboundRequest {
  /** Default: GET. */
  readonly method?: string;
  readonly headers?: http.OutgoingHttpHeaders;
  readonly body?: string | Uint8Array | Readable | undefined;
  /** PEM, trusted in place of the system's authorities. */
  readonly ca?: string | undefined;
  /** Replaces all checks of an HTTPS server's certificate, and gives the reason to refuse it. Nothing is sent before. Not with `pool`. */
  readonly verifyServer?: (certificate: X509Certificate) => string | null;
  /** The deadline for the whole exchange, up to the answer's last byte. Give Infinity only together with `silenceMs`. */
  readonly withinMs: number;
  /** For long transfers: the longest time in which nothing moves. */
  readonly silenceMs?: number;
  /** The deadline for the connection, with its TLS handshake. Default: `silenceMs`, or else `withinMs`. */
  readonly connectMs?: number;
  /** The most bytes that the answer's `body` may have. */
  readonly bytesMax: number;
  readonly signal?: AbortSignal | undefined;
  /** Names the proxies. Default: the process's. */
  readonly env?: Environment;
  /** Default: a connection for this request alone. */
  readonly pool?: Pool;
}

/** Read `body` to its end, or destroy the answer. */
export type OpenAnswer = http.IncomingMessage & { readonly body: AsyncIterable<Buffer> };

export interface Answer {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: Buffer;
}

/** Its message names neither the address, which may be a secret, nor the proxy's credentials. Other failures are Node's own. */
export class OutboundFault extends Error {
  readonly code: "ETIMEDOUT" | "ERR_CONNECT_TIMEOUT" | "ERR_PROXY" | "ERR_TOO_LARGE";
  constructor(code: OutboundFault["code"], message: string) {
    super(message);
    this.code = code;
  }
}

/** Servers commonly close an idle connection after 5 s. */
const idleMs = 4_000;

/** Keeps connections for the next request, at most `size` to one server. Further requests wait, and their deadlines keep running. */
export class Pool {
  readonly #agents = new Map<string, http.Agent>();
  readonly #size: number;

  constructor(size: number) {
    this.#size = size;
  }

  agentFor(url: URL, proxy: Proxy | null): http.Agent {
    const key = `${url.protocol} ${proxy?.url}`;
    const agent = this.#agents.get(key) ?? makeAgent(url, proxy, { keepAlive: true, maxSockets: this.#size, timeout: idleMs });
    this.#agents.set(key, agent);
    return agent;
  }

  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
  }
}

/** Sends a request and reads the whole answer into memory. Use {@link open} to stream it. */
export async function exchange(url: URL | string, request: OutboundRequest): Promise<Answer> {
  const answer = await open(url, request);
  const chunks: Buffer[] = [];
  for await (const chunk of answer.body) chunks.push(chunk);
  return { status: answer.statusCode ?? 0, headers: answer.headers, body: Buffer.concat(chunks) };
}

/** Resolves when the answer's headers have come. After an abort it fails with the signal's reason. */
export async function open(address: URL | string, options: OutboundRequest): Promise<OpenAnswer> {
  const { method = "GET", body, ca, withinMs, silenceMs, connectMs = silenceMs ?? withinMs, signal } = options;
  signal?.throwIfAborted();
  const url = new URL(address);
  const proxy = proxyFor(url, options.env ?? process.env);
  if ((url.protocol === "https:" && ca === undefined) || proxy?.url.startsWith("https:") === true) trustSystemAuthorities();
  const hasKnownLength = body !== undefined && !(body instanceof Readable);
  const request = (url.protocol === "https:" ? https : http).request(url, {
    method,
    headers: { ...(hasKnownLength && { "content-length": Buffer.byteLength(body) }), ...options.headers },
    agent: options.pool?.agentFor(url, proxy) ?? makeAgent(url, proxy, {}),
    // Node limits the wait for a proxy's tunnel by this.
    timeout: silenceMs ?? connectMs,
    ...(ca !== undefined && { ca }),
    ...(options.verifyServer && { rejectUnauthorized: false }),
  });
  const answered = Promise.withResolvers<http.IncomingMessage>();
  let answer: http.IncomingMessage | undefined;
  // Rejects directly, because a request that waits for a proxy's tunnel emits its error only once the proxy has answered.
  const fail = (error: Error): void => {
    answered.reject(error);
    (answer ?? request).destroy(error);
  };
  const failAfter = (ms: number, code: OutboundFault["code"], what: string) => {
    const timer =
      ms === Infinity ? undefined : setTimeout(() => fail(new OutboundFault(code, `${what} within ${ms / 1_000} s`)), ms);
    request.once("close", () => clearTimeout(timer));
    return timer?.unref();
  };
  const abort = (): void => fail(signal?.reason as Error);
  signal?.addEventListener("abort", abort);
  failAfter(withinMs, "ETIMEDOUT", "no answer");
  request
    .on("close", () => signal?.removeEventListener("abort", abort))
    .on("error", (error) => answered.reject(proxy === null ? error : blameProxy(error, proxy)))
    .on("response", (response) => answered.resolve((answer = response)))
    .on("socket", (socket) => {
      // A socket from the pool is connected already, and a longer limit than `withinMs` would never be reached.
      if (!socket.connecting || connectMs >= withinMs) return;
      const timer = failAfter(connectMs, "ERR_CONNECT_TIMEOUT", "no connection");
      socket.once(url.protocol === "https:" ? "secureConnect" : "connect", () => clearTimeout(timer));
    });
  if (silenceMs !== undefined)
    request.on("timeout", () => fail(new OutboundFault("ETIMEDOUT", `it was silent for ${silenceMs} ms`)));
  if (options.verifyServer === undefined) send(request, body);
  else afterHandshake(request, options.verifyServer, (why) => (why === null ? send(request, body) : fail(new Error(why))));
  const response = await answered.promise;
  return Object.assign(response, { body: limited(response, options.bytesMax) });
}

function send(request: http.ClientRequest, body: OutboundRequest["body"]): void {
  // A server that refuses may answer before it has read everything. Then its answer counts, not that sending failed.
  if (body instanceof Readable) pipeline(body, request).catch((error: Error) => void request.destroy(error));
  else request.end(body);
}

/** Through a proxy the request gets its socket after the handshake, and otherwise before. */
function afterHandshake(
  request: http.ClientRequest,
  verify: NonNullable<OutboundRequest["verifyServer"]>,
  done: (refusal: string | null) => void,
): void {
  request.once("socket", (socket: TLSSocket) => {
    const check = (): void => {
      const certificate = socket.getPeerX509Certificate();
      try {
        done(certificate === undefined ? "the server shows no certificate" : verify(certificate));
      } catch (error) {
        done(errorText(error));
      }
    };
    if (socket.getPeerFinished() === undefined) socket.once("secureConnect", check);
    else check();
  });
}

function makeAgent(url: URL, proxy: Proxy | null, options: http.AgentOptions): http.Agent {
  const proxied = proxy && { proxyEnv: { HTTP_PROXY: proxy.url, HTTPS_PROXY: proxy.url } };
  return new (url.protocol === "https:" ? https : http).Agent({ ...options, ...proxied });
}

/** Behind a proxy, the only name that is looked up and the only connection that is made are the proxy's. */
function blameProxy(error: NodeJS.ErrnoException & { readonly statusCode?: number }, { shown }: Proxy): Error {
  const { code = "", statusCode } = error;
  if (/^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|E(HOST|NET)UNREACH)$/.test(code))
    return new OutboundFault("ERR_PROXY", `the proxy ${shown} cannot be reached (${code})`);
  if (code !== "ERR_PROXY_TUNNEL") return error;
  return new OutboundFault("ERR_PROXY", `the proxy ${shown} opens no tunnel${statusCode ? ` (status ${statusCode})` : ""}`);
}

async function* limited(chunks: AsyncIterable<Buffer>, bytesMax: number): AsyncGenerator<Buffer> {
  let bytes = 0;
  for await (const chunk of chunks) {
    if ((bytes += chunk.length) > bytesMax)
      throw new OutboundFault("ERR_TOO_LARGE", `its answer has more than ${bytesText(bytesMax)}`);
    yield chunk;
  }
}
