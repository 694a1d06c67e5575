/** Carries a request, a websocket or a TCP connection to an instance (RFC 9110, 7.6). */
import { Agent, request as send, STATUS_CODES, type ClientRequest, type IncomingMessage, type ServerResponse } from "node:http";
import { connect, type Socket } from "node:net";
import { proxyTimesMs, retriesMax } from "../own-paths.ts";
import type { Pool, Target, Use } from "./pool.ts";
import { noInstance, type Destination, type OwnAnswer } from "./router.ts";

/** An idle connection is closed before a server of Node does, at 5 s. */
const upstream = new Agent({ keepAlive: true, timeout: 2_000 });
const retryPauseMs = 1_000;
/** Node frames a body anew, as these two say. Connection must not be able to name them, or the body would be read as a request. */
const framing = new Set(["content-length", "transfer-encoding", "host"]);
const hopByHop = new Set(["connection", "keep-alive", "proxy-connection", "upgrade", "expect"]);
const broken: OwnAnswer = { status: 502, text: "the instance did not answer\n" };
const silent: OwnAnswer = { status: 504, text: "the instance did not answer in time\n" };

export function answer(response: ServerResponse, { status, text }: OwnAnswer): void {
  response
    .writeHead(status, STATUS_CODES[status], { "content-type": "text/plain", "content-length": Buffer.byteLength(text) })
    .end(text);
}

export const answerRaw = (client: Socket, { status, text }: OwnAnswer): void =>
  endSoon(
    client,
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nconnection: close\r\ncontent-length: ${text.length}\r\n\r\n${text}`,
  );

/** Holds an instance for one use, and takes another when that fails. */
class Attempts implements Use {
  readonly what: Use["what"];
  readonly failed = new Set<Target>();
  readonly cut: () => void;
  pool: Pool;
  #fallback: Pool | undefined;
  readonly #attempt: (target: Target | null) => void;
  #target: Target | null = null;
  #retries = 0;
  #pause: NodeJS.Timeout | undefined;
  isOver = false;

  constructor({ pool, fallback }: Destination, what: Use["what"], attempt: (target: Target | null) => void, cut: () => void) {
    [this.pool, this.#fallback, this.what, this.#attempt, this.cut] = [pool, fallback, what, attempt, cut];
  }

  begin = (target: Target | null): void => {
    this.#target = target;
    if (target !== null && this.failed.has(target)) this.#pause = setTimeout(this.#attempt, retryPauseMs, target);
    else this.#attempt(target);
  };

  /** False when the retries are used up. */
  retry(isAtFault: boolean): boolean {
    if (this.isOver || this.#target === null || this.#retries++ >= retriesMax) return false;
    if (isAtFault) this.failed.add(this.#target);
    this.pool.release(this, this.#target);
    if (this.#fallback !== undefined && !this.pool.hasUntried(this)) {
      // The visitor is served, and the verdict still learns of the failure.
      this.pool.count(true);
      [this.pool, this.#fallback] = [this.#fallback, undefined];
    }
    this.#target = null;
    this.pool.acquire(this);
    return true;
  }

  end(): void {
    this.isOver = true;
    clearTimeout(this.#pause);
    this.pool.release(this, this.#target);
  }
}

export function forwardRequest(request: IncomingMessage, response: ServerResponse, destination: Destination): void {
  const { cookie } = destination;
  const began = performance.now();
  const headers = requestHeaders(request);
  // A request that may have had an effect is never sent twice.
  const mayRepeat = !hasBody(request) && (request.method === "GET" || request.method === "HEAD");
  let outgoing: ClientRequest | undefined;
  const fail = (how: OwnAnswer): void => {
    if (attempts.isOver) return;
    if (response.headersSent) return void response.destroy();
    attempts.pool.count(true);
    answer(response, how);
  };
  const relay = (incoming: IncomingMessage): void => {
    const { statusCode = 502, statusMessage } = incoming;
    // Node frames the answer as its client can read it.
    const passed = endToEnd(incoming, incoming.headers["transfer-encoding"] === "chunked" ? "transfer-encoding" : "");
    try {
      response.writeHead(statusCode, statusMessage, cookie === undefined ? passed : [...passed, "set-cookie", cookie]);
    } catch {
      incoming.destroy();
      return fail(broken);
    }
    attempts.pool.count(statusCode >= 500, performance.now() - began);
    if (incoming.headers["content-length"] === undefined) response.flushHeaders();
    incoming.on("error", () => response.destroy()).pipe(response);
  };
  const attempt = (target: Target | null): void => {
    if (target === null) return fail(noInstance);
    const { host, port } = target;
    const own = (outgoing = send({
      host,
      port,
      method: request.method,
      path: request.url,
      headers,
      agent: upstream,
      setHost: false,
    }));
    let [isSent, isSilent] = [false, false];
    own.once("response", relay).on("error", () => {
      if (response.headersSent || isSilent || (isSent && !mayRepeat) || !attempts.retry(!own.reusedSocket))
        fail(isSilent ? silent : isSent ? broken : noInstance);
    });
    own.once("socket", (socket) =>
      whenConnected(socket, () => {
        isSent = true;
        own.setTimeout(proxyTimesMs.silence, () => own.destroy(((isSilent = true), new Error("timeout"))));
        if (hasBody(request)) request.pipe(own);
        else own.end();
      }),
    );
  };
  const attempts = new Attempts(
    destination,
    "requests",
    guarded(attempt, () => fail({ status: 400, text: "bad request\n" })),
    () => response.destroy(),
  );
  response.once("close", () => {
    attempts.end();
    if (!response.writableFinished || !request.complete) outgoing?.destroy();
  });
  attempts.pool.acquire(attempts);
}

export function forwardUpgrade(request: IncomingMessage, client: Socket, head: Buffer, destination: Destination): void {
  const { cookie } = destination;
  const began = performance.now();
  const headers = [...requestHeaders(request), "connection", "upgrade", "upgrade", request.headers.upgrade ?? ""];
  const headOf = (pool: Pool, incoming: IncomingMessage, passed: readonly string[]): Buffer => {
    pool.count((incoming.statusCode ?? 502) >= 500, performance.now() - began);
    const lines = [...passed, ...(cookie === undefined ? [] : ["set-cookie", cookie])].map(
      (part, at) => part + (at % 2 === 0 ? ": " : "\r\n"),
    );
    return Buffer.from(`HTTP/1.1 ${incoming.statusCode} ${incoming.statusMessage}\r\n${lines.join("")}\r\n`, "latin1");
  };
  const fail = (pool: Pool, how: OwnAnswer): void => {
    pool.count(true);
    answerRaw(client, how);
  };
  // Bytes go through unread only after the instance has agreed to the upgrade.
  withInstance(
    destination,
    client,
    (pool) => fail(pool, noInstance),
    (server, pool) => {
      const outgoing = send({
        createConnection: () => server,
        method: request.method,
        path: request.url,
        headers,
        setHost: false,
      });
      outgoing.on("upgrade", (incoming, _socket, rest) => {
        client.write(Buffer.concat([headOf(pool, incoming, incoming.rawHeaders), rest]));
        server.write(head);
        splice(client, server);
      });
      outgoing.on("response", (incoming) => {
        client.write(headOf(pool, incoming, [...endToEnd(incoming, "transfer-encoding"), "connection", "close"]));
        incoming
          .on("error", () => client.destroy())
          .on("end", () => endSoon(client, ""))
          .pipe(client, { end: false });
      });
      outgoing.on("error", () =>
        client.bytesWritten === writtenBefore && !client.destroyed ? fail(pool, broken) : client.destroy(),
      );
      const writtenBefore = client.bytesWritten;
      outgoing.setTimeout(proxyTimesMs.silence, () => outgoing.destroy()).end();
    },
  );
}

export function forwardConnection(client: Socket, destination: Destination): void {
  const fail = (pool: Pool): void => {
    pool.count(true);
    client.destroy();
  };
  withInstance(destination, client, fail, (server, pool) => {
    pool.count(false);
    splice(client, server);
  });
}

function withInstance(
  destination: Destination,
  client: Socket,
  fail: (pool: Pool) => void,
  use: (server: Socket, pool: Pool) => void,
): void {
  let server: Socket | undefined;
  const attempt = (target: Target | null): void => {
    if (target === null) return fail(attempts.pool);
    const own = (server = connect({ host: target.host, port: target.port, allowHalfOpen: true, noDelay: true }));
    let isConnected = false;
    own.on("error", () => void (isConnected || attempts.isOver || attempts.retry(true) || fail(attempts.pool)));
    whenConnected(own, () => {
      isConnected = true;
      guarded(
        (pool: Pool) => use(own, pool),
        () => client.destroy(),
      )(attempts.pool);
    });
  };
  const attempts = new Attempts(destination, "connections", attempt, () => client.destroy());
  client.once("close", (hadError) => {
    attempts.end();
    if (server !== undefined && !hadError && client.readableEnded) endSoon(server, "");
    else server?.destroy();
  });
  attempts.pool.acquire(attempts);
}

function splice(client: Socket, server: Socket): void {
  client.setTimeout(proxyTimesMs.tunnel, () => client.destroy());
  server.setTimeout(0).once("close", (hadError) => (hadError ? client.destroy() : endSoon(client, "")));
  client.pipe(server).pipe(client);
}

/** Closes once all is written, or the other side has read nothing for long. */
function endSoon(socket: Socket, text: string): void {
  if (text !== "") socket.write(text);
  socket.setTimeout(proxyTimesMs.header, () => socket.destroy()).destroySoon();
}

function whenConnected(socket: Socket, then: () => void): void {
  if (!socket.connecting) return then();
  const timer = setTimeout(() => socket.destroy(new Error("no connection")), proxyTimesMs.connect);
  socket.once("close", () => clearTimeout(timer));
  socket.once("connect", () => {
    clearTimeout(timer);
    then();
  });
}

/** Node's client throws on some requests that its server accepts. */
const guarded =
  <T>(act: (value: T) => void, otherwise: () => void) =>
  (value: T): void => {
    try {
      act(value);
    } catch {
      otherwise();
    }
  };

export const hasBody = ({ headers }: IncomingMessage): boolean =>
  headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0;

export const clientAddress = (socket: Socket): string => (socket.remoteAddress ?? "").replace(/^::ffff:(?=\d+\.)/, "");

function requestHeaders(request: IncomingMessage): string[] {
  const { socket, headers } = request;
  const own = ["x-forwarded-for", clientAddress(socket), "x-forwarded-proto", "encrypted" in socket ? "https" : "http"];
  // Without a length Node would send an empty body in chunks.
  const isBare = headers["content-length"] === undefined && headers["transfer-encoding"] === undefined;
  const length = isBare && ["POST", "PUT", "PATCH"].includes(request.method ?? "") ? ["content-length", "0"] : [];
  return [...(headers.host === undefined ? ["host", ""] : []), ...endToEnd(request, "x-forwarded-proto"), ...length, ...own];
}

/** Names and values in turn. */
function endToEnd({ rawHeaders, headers }: IncomingMessage, without: string): string[] {
  const named =
    headers.connection
      ?.toLowerCase()
      .split(",")
      .map((name) => name.trim()) ?? [];
  const passed: string[] = [];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at] ?? "";
    const lower = name.toLowerCase();
    if (lower === without || hopByHop.has(lower) || (named.includes(lower) && !framing.has(lower))) continue;
    passed.push(name, rawHeaders[at + 1] ?? "");
  }
  return passed;
}
