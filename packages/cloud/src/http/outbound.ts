/**
 * The one client for HTTP that leaves the cluster, on undici: it knows proxies and private authorities, and limits time and size. It
 * repeats nothing. The lint rule `one-http-client` lists the clients of the cluster's own machines, which do not load the library.
 */
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import type { Dispatcher } from "undici";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { OutboundFault, Pool, type Connecting } from "./pool.ts";
import { proxyFor, type Environment } from "./proxy.ts";

export type { Environment };

/** An answer's names are in lower case, and its repeated headers are joined by commas. */
export type Headers = Readonly<Record<string, string>>;

export interface OutboundRequest extends Pick<Connecting, "ca" | "verifyServer" | "bytesMax"> {
  /** Default: GET. */
  readonly method?: string;
  readonly headers?: Headers;
  readonly body?: string | Uint8Array | Readable | undefined;
  /** The deadline for the whole exchange, up to the answer's last byte. Give Infinity only together with `silenceMs`. */
  readonly withinMs: number;
  /** For long transfers: the longest time in which nothing moves. undici keeps it to a second. */
  readonly silenceMs?: number;
  /** The deadline for the connection, with its TLS handshake. Default: `silenceMs`, or else `withinMs`. */
  readonly connectMs?: number;
  readonly signal?: AbortSignal | undefined;
  /** Names the proxies. Default: the process's. */
  readonly env?: Environment;
  /** Default: a connection for this request alone. */
  readonly pool?: Pool;
}

export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Buffer;
}

/** Read `body` to its end, or destroy the answer. */
export interface OpenAnswer extends Omit<Answer, "body"> {
  readonly statusText: string;
  readonly body: AsyncIterable<Buffer>;
  readonly destroy: () => void;
}

/** Sends a request and reads the whole answer into memory. Use {@link open} to stream it. */
export async function exchange(url: URL | string, request: OutboundRequest): Promise<Answer> {
  const { status, headers, body } = await open(url, request);
  return { status, headers, body: await buffer(body) };
}

/** Resolves when the answer's headers have come, and follows no redirect. After an abort it fails with the signal's reason. */
export async function open(address: URL | string, request: OutboundRequest): Promise<OpenAnswer> {
  const { method = "GET", body, withinMs, silenceMs, connectMs = silenceMs ?? withinMs, pool = new Pool(1) } = request;
  const url = new URL(address);
  const proxy = proxyFor(url, request.env ?? process.env);
  // undici's timers may come early, and the deadline should be the one to speak. A silent proxy must still free its place in the pool.
  const connecting = { ...request, connectMs: connectMs < withinMs ? connectMs : withinMs + 2_000 };
  const dispatcher = await pool.dispatcherFor(url, proxy, connecting);
  const release = (): void => (pool === request.pool ? undefined : pool.close());
  const deadline = withinMs === Infinity ? undefined : AbortSignal.timeout(Math.ceil(withinMs));
  const fail = (error: Error): never => {
    release();
    if (error === deadline?.reason) throw new OutboundFault("ETIMEDOUT", `no answer within ${withinMs / 1_000} s`);
    throw reword(error, request);
  };
  const isBytes = body instanceof Uint8Array;
  const answer = await dispatcher
    .request({
      origin: url.origin,
      path: url.pathname + url.search,
      method,
      headers: {
        ...loginOf(url, request.headers),
        ...(isBytes && { "content-length": String(body.length) }),
        ...request.headers,
      },
      body: isBytes ? inPieces(body) : (body ?? null),
      signal: AbortSignal.any([request.signal, deadline].filter((signal) => signal !== undefined)),
      headersTimeout: silenceMs ?? 0,
      bodyTimeout: silenceMs ?? 0,
    })
    .catch(fail);
  // The body's errors reach whoever reads it. An answer that nobody reads must not end the process.
  answer.body.on("error", () => undefined).on("close", release);
  const { statusCode: status, statusText, headers } = answer;
  return {
    status,
    statusText,
    headers: joinRepeated(headers),
    body: read(answer.body, fail),
    destroy: () => void answer.body.destroy(),
  };
}

/** A redirect that is not followed. Another attempt would meet it again. */
export class BadRedirect extends Error {}

const redirectsMax = 8;

/** For downloads. `ownHeaders` may hold a login, so they go only to the origin of the first URL. An HTTPS URL is never fetched by HTTP. */
export async function openFollowingRedirects(
  first: URL,
  request: OutboundRequest,
  ownHeaders: Headers = {},
): Promise<OpenAnswer> {
  let url = first;
  for (let redirects = 0; redirects <= redirectsMax; redirects++) {
    const answer = await open(url, {
      ...request,
      headers: { ...request.headers, ...(url.origin === first.origin && ownHeaders) },
    });
    const { location } = answer.headers;
    if (answer.status < 300 || answer.status >= 400 || location === undefined) return answer;
    answer.destroy();
    url = new URL(location, url);
    if (url.protocol !== "https:" && url.protocol !== first.protocol) throw new BadRedirect(`it redirects to ${url.protocol}`);
  }
  throw new BadRedirect("it redirects without end");
}

/** undici's codes mean nothing to users, and callers decide by Node's. */
function reword(error: NodeJS.ErrnoException, { silenceMs, bytesMax }: OutboundRequest): Error {
  // It has no code, and callers take an error without one for a bug.
  if (error.name === "HTTPParserError") return new OutboundFault("ERR_BAD_ANSWER", "its answer is cut off, or is no HTTP");
  switch (error.code) {
    case "UND_ERR_HEADERS_TIMEOUT":
    case "UND_ERR_BODY_TIMEOUT":
      return new OutboundFault("ETIMEDOUT", `it was silent for ${silenceMs} ms`);
    case "UND_ERR_SOCKET":
    case "UND_ERR_RES_CONTENT_LENGTH_MISMATCH":
      return new OutboundFault("ECONNRESET", "the server has closed the connection");
    case "UND_ERR_RES_EXCEEDED_MAX_SIZE":
      return new OutboundFault("ERR_TOO_LARGE", `its answer has more than ${bytesText(bytesMax)}`);
    case "UND_ERR_INVALID_ARG":
      return error.message.includes("(407)") ? new OutboundFault("ERR_PROXY", "the proxy refuses the login (status 407)") : error;
    default:
      return error;
  }
}

/** A webhook's address may hold a login, which undici would drop. */
function loginOf({ username, password }: URL, headers: Headers = {}): Headers {
  const hasOwn = Object.keys(headers).some((name) => name.toLowerCase() === "authorization");
  if (hasOwn || (username === "" && password === "")) return {};
  return { authorization: `Basic ${Buffer.from(decodeURIComponent(`${username}:${password}`)).toString("base64")}` };
}

/** undici counts silence from the last piece that it has written, so a large body in one piece would fail on a slow line. */
function inPieces(bytes: Uint8Array): Readable {
  const pieceBytes = 64 * 1024;
  const starts = Array.from({ length: Math.ceil(bytes.length / pieceBytes) }, (_, index) => index * pieceBytes);
  return Readable.from(starts.map((start) => bytes.subarray(start, start + pieceBytes)));
}

const joinRepeated = (headers: Dispatcher.ResponseData["headers"]): Headers =>
  Object.fromEntries(Object.entries(headers).map(([name, value = ""]) => [name, [value].flat().join(", ")]));

async function* read(body: AsyncIterable<Buffer>, fail: (error: Error) => never): AsyncGenerator<Buffer> {
  try {
    yield* body;
  } catch (error) {
    fail(error as Error);
  }
}
