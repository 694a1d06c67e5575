/** HTTPS to one management processor: a BMC, a PDU or a chassis manager. Nothing is sent before its certificate is accepted. */
import type { TLSSocket } from "node:tls";
import undici from "undici";
import { trustSystemAuthorities } from "@aether/cloud/internal/http/system-authorities";
import { parseJson } from "@aether/core/internal/kernel/json";
import { quote } from "./quote.ts";

/**
 * `fingerprint` pins the device's certificate ("sha256:HEX"), and `ca` is the PEM of its issuer. Each one that is given must hold. Without
 * either, the system's authorities decide.
 */
export interface Endpoint {
  readonly url: string;
  readonly fingerprint?: string;
  readonly ca?: string;
}

export type Headers = Readonly<Record<string, string>>;

export interface Request {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** A path, or a URL of the same origin. */
  readonly link: string;
  readonly headers?: Headers;
  readonly body?: unknown;
}

export interface Reply {
  readonly status: number;
  readonly header: (name: string) => string | undefined;
  /** Undefined unless it is JSON. */
  readonly body: unknown;
}

const connectMs = 8_000;
const bodyBytesMax = 8 * 1024 * 1024;
const redirectsMax = 3;

export class Connection {
  readonly origin: string;
  readonly #client: undici.Client;
  readonly #exchangeMs: number;

  constructor(endpoint: Endpoint, exchangeMs: number) {
    const url = URL.parse(endpoint.url);
    if (url?.protocol !== "https:") throw new Error(`${endpoint.url} is no https URL`);
    this.origin = url.origin;
    this.#exchangeMs = exchangeMs;
    this.#client = new undici.Client(url.origin, { connect: connectorFor(endpoint), maxResponseSize: bodyBytesMax });
  }

  /** Follows redirects within the origin, if they keep the method. */
  async send(request: Request, signal?: AbortSignal): Promise<Reply> {
    let url = this.#resolve(request.link, this.origin);
    for (let redirects = 0; ; redirects++) {
      const reply = await this.#exchange(url, request, signal);
      const location = reply.header("location");
      const moves = request.method === "GET" ? [301, 302, 303, 307, 308] : [307, 308];
      if (location === undefined || !moves.includes(reply.status) || redirects === redirectsMax) return reply;
      url = this.#resolve(location, url.href);
    }
  }

  close(): Promise<void> {
    return this.#client.destroy();
  }

  #resolve(link: string, base: string): URL {
    const url = URL.parse(link, base);
    if (url?.origin === this.origin) return url;
    throw new Error(`${this.origin} points to another origin, which is not followed: ${quote(url?.origin ?? link)}`);
  }

  async #exchange(url: URL, { method, headers, body }: Request, signal?: AbortSignal, isRepeated = false): Promise<Reply> {
    signal?.throwIfAborted();
    const deadline = AbortSignal.timeout(this.#exchangeMs);
    try {
      const answer = await this.#client.request({
        method,
        path: url.pathname + url.search,
        headers: { Accept: "application/json", ...(body !== undefined && { "Content-Type": "application/json" }), ...headers },
        body: body === undefined ? null : JSON.stringify(body),
        signal: signal === undefined ? deadline : AbortSignal.any([signal, deadline]),
      });
      const text = await answer.body.text();
      return { status: answer.statusCode, header: (name) => [answer.headers[name]].flat()[0], body: parseJson(text) };
    } catch (error) {
      signal?.throwIfAborted();
      const { code = "", message } = error as NodeJS.ErrnoException;
      // A device may close an idle connection just as it is used again.
      const isRepeatable = !isRepeated && ["GET", "DELETE"].includes(method);
      if (isRepeatable && ["ECONNRESET", "EPIPE", "UND_ERR_SOCKET"].includes(code))
        return this.#exchange(url, { method, link: url.href, headers: { ...headers } }, signal, true);
      const reason = deadline.aborted ? `no answer within ${this.#exchangeMs / 1_000} s` : message.trim() || code;
      throw new Error(`${this.origin}: ${reason}`, { cause: error });
    }
  }
}

/**
 * `certificateFault` replaces Node's check, and the socket reaches undici only after it. TLS sessions are not resumed, because a resumed
 * one shows no certificate.
 */
function connectorFor({ fingerprint, ca }: Endpoint): undici.buildConnector.connector {
  if (fingerprint === undefined && ca === undefined) trustSystemAuthorities();
  const connect = undici.buildConnector({
    ca,
    rejectUnauthorized: false,
    maxCachedSessions: 0,
    allowH2: false,
    timeout: connectMs,
  });
  return (options, done) =>
    connect(options, (error, socket) => {
      if (error !== null) return done(error, null);
      const fault = certificateFault(socket as TLSSocket, fingerprint, ca);
      if (fault === null) return done(null, socket);
      socket.destroy();
      done(new Error(fault), null);
    });
}

function certificateFault(socket: TLSSocket, pinned: string | undefined, ca: string | undefined): string | null {
  const digest = socket.getPeerX509Certificate()?.fingerprint256;
  if (digest === undefined) return "it shows no certificate";
  const shown = `sha256:${digest.replaceAll(":", "").toLowerCase()}`;
  const remedy = `if the device itself shows the same fingerprint, pin ${shown}`;
  if (pinned !== undefined && pinned !== shown) return `its certificate is not the pinned one; ${remedy}`;
  const isPinEnough = pinned !== undefined && ca === undefined;
  if (socket.authorized || isPinEnough) return null;
  return `its certificate is not trusted (${String(socket.authorizationError)}); ${remedy}`;
}
