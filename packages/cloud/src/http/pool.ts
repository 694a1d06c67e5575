/** The connections of the outbound client: direct or through a proxy, and only to a server that is trusted. */
import type { TLSSocket } from "node:tls";
import type { buildConnector, Dispatcher } from "undici";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { Proxy } from "./proxy.ts";
import { trustSystemAuthorities } from "./system-authorities.ts";

export interface Connecting {
  /** PEM, trusted in place of the system's authorities. */
  readonly ca?: string | undefined;
  /** Replaces all checks of an HTTPS server, and gives the reason to refuse it. Nothing is sent before. A pool keeps its first one. */
  readonly verifyServer?: (socket: TLSSocket) => string | null;
  /** The deadline for the connection, with its TLS handshake. */
  readonly connectMs: number;
  /** The most bytes that an answer's body may have. */
  readonly bytesMax: number;
}

/** Its message names neither the address, which may be a secret, nor the proxy's credentials. Other failures are Node's or undici's. */
export class OutboundFault extends Error {
  readonly code: "ETIMEDOUT" | "ECONNRESET" | "EPROTO" | "ERR_BAD_ANSWER" | "ERR_CONNECT_TIMEOUT" | "ERR_PROXY" | "ERR_TOO_LARGE";
  constructor(code: OutboundFault["code"], message: string) {
    super(message);
    this.code = code;
  }
}

/** Keeps connections for the next request, at most `size` to one server. Further requests wait, and their deadlines keep running. */
export class Pool {
  readonly #dispatchers = new Map<string, Dispatcher>();
  readonly #size: number;

  constructor(size: number) {
    this.#size = size;
  }

  async dispatcherFor(url: URL, proxy: Proxy | null, connecting: Connecting): Promise<Dispatcher> {
    const { ca, verifyServer, connectMs, bytesMax } = connecting;
    if ((url.protocol === "https:" && ca === undefined) || proxy?.url.startsWith("https:") === true) trustSystemAuthorities();
    // Most commands and agents send nothing to the outside, and so never load the library.
    const { default: undici } = await import("undici");
    // A resumed session of TLS shows no certificate.
    const tls = { ca, allowH2: false, ...(verifyServer && { rejectUnauthorized: false, maxCachedSessions: 0 }) };
    const limits = { connections: this.#size, maxResponseSize: bytesMax === Infinity ? -1 : bytesMax };
    const factory = (origin: string | URL, options: object): Dispatcher => {
      const { connect } = options as { readonly connect: buildConnector.connector };
      return new undici.Pool(origin, { ...limits, connect: checked(connect, proxy, connecting) });
    };
    return this.#dispatchers.getOrInsertComputed(JSON.stringify([proxy?.url, ca, connectMs, bytesMax]), () => {
      if (proxy === null) return new undici.Agent({ factory, connect: undici.buildConnector({ ...tls, timeout: connectMs }) });
      return new undici.ProxyAgent({
        uri: proxy.url,
        factory,
        requestTls: tls,
        connectTimeout: connectMs,
        clientFactory: (origin, options) => new undici.Pool(origin, { ...options, headersTimeout: connectMs }),
      });
    });
  }

  close(): void {
    for (const dispatcher of this.#dispatchers.values()) void dispatcher.destroy();
    this.#dispatchers.clear();
  }
}

/** undici gets a socket only after `verifyServer` has accepted it. */
function checked(connect: buildConnector.connector, proxy: Proxy | null, connecting: Connecting): buildConnector.connector {
  return (options, done) =>
    connect(options, (error, socket) => {
      if (error !== null) return done(explain(error, proxy, connecting), null);
      const refusal = findRefusal(socket as TLSSocket, connecting);
      if (refusal === null) return done(null, socket);
      socket.destroy();
      done(new Error(refusal), null);
    });
}

function findRefusal(socket: TLSSocket, { verifyServer }: Connecting): string | null {
  try {
    return verifyServer?.(socket) ?? null;
  } catch (error) {
    return errorText(error);
  }
}

/** Behind a proxy, the only name that is looked up and the only connection that is made are the proxy's. */
function explain(error: NodeJS.ErrnoException, proxy: Proxy | null, { connectMs }: Connecting): Error {
  const { code = "", message } = error;
  if (code === "UND_ERR_CONNECT_TIMEOUT")
    return new OutboundFault("ERR_CONNECT_TIMEOUT", `no connection within ${connectMs / 1_000} s`);
  // OpenSSL's own message is a line of addresses and source files.
  if (code.startsWith("ERR_SSL_")) return new OutboundFault("EPROTO", `the TLS handshake failed (${code})`);
  if (proxy === null) return error;
  if (/^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|E(HOST|NET)UNREACH)$/.test(code))
    return new OutboundFault("ERR_PROXY", `the proxy ${proxy.shown} cannot be reached (${code})`);
  if (!code.startsWith("UND_ERR")) return error;
  const [, status] = /\((\d{3})\)/.exec(message) ?? [];
  return new OutboundFault("ERR_PROXY", `the proxy ${proxy.shown} opens no tunnel${status ? ` (status ${status})` : ""}`);
}
