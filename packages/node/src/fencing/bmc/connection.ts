/** HTTPS to one management processor: a BMC, a PDU or a chassis manager. Nothing is sent before its certificate is accepted. */
import type { TLSSocket } from "node:tls";
import { exchange, type OutboundRequest } from "@aether/cloud/internal/http/outbound";
import { Pool } from "@aether/cloud/internal/http/pool";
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
  readonly #pool = new Pool(1);
  readonly #settings: OutboundRequest;

  constructor(endpoint: Endpoint, exchangeMs: number) {
    const url = URL.parse(endpoint.url);
    if (url?.protocol !== "https:") throw new Error(`${endpoint.url} is no https URL`);
    this.origin = url.origin;
    const { fingerprint, ca } = endpoint;
    const verifyServer = (socket: TLSSocket) => certificateFault(socket, fingerprint, ca);
    // A device is in the site's own network, so the environment's proxy is not asked.
    this.#settings = { ca, verifyServer, connectMs, withinMs: exchangeMs, bytesMax: bodyBytesMax, env: {}, pool: this.#pool };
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

  close(): void {
    this.#pool.close();
  }

  #resolve(link: string, base: string): URL {
    const url = URL.parse(link, base);
    if (url?.origin === this.origin) return url;
    throw new Error(`${this.origin} points to another origin, which is not followed: ${quote(url?.origin ?? link)}`);
  }

  async #exchange(url: URL, { method, headers, body }: Request, signal?: AbortSignal, isRepeated = false): Promise<Reply> {
    try {
      const answer = await exchange(url, {
        ...this.#settings,
        method,
        headers: { Accept: "application/json", ...(body !== undefined && { "Content-Type": "application/json" }), ...headers },
        body: JSON.stringify(body),
        signal,
      });
      // Unlike Buffer's, this decoder drops a byte order mark, which some firmware sends.
      const text = new TextDecoder().decode(answer.body);
      return { status: answer.status, header: (name) => answer.headers[name], body: parseJson(text) };
    } catch (error) {
      signal?.throwIfAborted();
      const { code = "", message } = error as NodeJS.ErrnoException;
      // A device may close an idle connection just as it is used again.
      const isRepeatable = !isRepeated && ["GET", "DELETE"].includes(method);
      if (isRepeatable && ["ECONNRESET", "EPIPE"].includes(code))
        return this.#exchange(url, { method, link: url.href, headers: { ...headers } }, signal, true);
      throw new Error(`${this.origin}: ${message.trim() || code}`, { cause: error });
    }
  }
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
