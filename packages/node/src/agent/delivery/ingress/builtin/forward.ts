/**
 * Carries a request, a websocket or a TCP connection to an instance (RFC 9110, 7.6).
 * Each has an `Attempts`, which gets an instance from the pool, and another after a failure. `attempts.pool` is the pool that serves it now,
 * which may be the fallback's. Outcomes are counted in the pools, and a deployment's verdict rests on those counts.
 */
import {
  request as send,
  STATUS_CODES,
  type ClientRequest,
  type IncomingMessage,
  type RequestOptions,
  type ServerResponse,
} from "node:http";
import { request as sendSecurely } from "node:https";
import { connect, type Socket } from "node:net";
import { connect as connectSecurely } from "node:tls";
import { defaultLimits, type Limits } from "@aether/core/internal/delivery/ingress/limits";
import { limitAnswers, proxyTimesMs } from "../own-paths.ts";
import { Attempts } from "./retries.ts";
import { withPage } from "./gate.ts";
import { endToEnd, expectsContinue, isTooLarge, requestHeaders } from "./headers.ts";
import type { Pool, Target } from "./pool.ts";
import type { Destination, OwnAnswer } from "./router.ts";
import { dialOptions, tlsOptions, tlsUpstream, upstream } from "./upstream.ts";
import { peerAddress } from "./visitor.ts";

/** The proxy's own answer for one kind of failure. `untaken` means that no instance took the request. */
const failure = (status: number, limits: Limits, what: keyof ReturnType<typeof limitAnswers>): OwnAnswer => ({
  status,
  text: `${limitAnswers(limits)[what]}\n`,
});
const brokenBy = (error: NodeJS.ErrnoException, limits: Limits): OwnAnswer =>
  failure(502, limits, error.code === "HPE_HEADER_OVERFLOW" ? "largeAnswer" : "badAnswer");

export function answer(response: ServerResponse, { status, text, location, headers }: OwnAnswer): void {
  response
    .writeHead(status, STATUS_CODES[status], {
      "content-type": "text/plain",
      "content-length": Buffer.byteLength(text),
      ...(location && { location }),
      ...headers,
    })
    .end(text);
}

/** Like `answer`, for a socket that has no `ServerResponse`. It closes the connection. */
export const answerRaw = (client: Socket, { status, text, location, headers = {} }: OwnAnswer): void =>
  endSoon(
    client,
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${location ? `location: ${location}\r\n` : ""}` +
      Object.entries(headers)
        .map(([name, value]) => `${name}: ${value}\r\n`)
        .join("") +
      `connection: close\r\ncontent-length: ${Buffer.byteLength(text)}\r\n\r\n${text}`,
  );

/** Counts a request for the pool that serves it, and for its client. What a fallback answers, or no instance takes, is not of the client's making. */
function countRequest({ method, headers, url }: IncomingMessage, destination: Destination) {
  const end = destination.pool.clients.begin(
    destination.visitorAddress ?? "",
    `${method} ${headers.host ?? ""} ${destination.url ?? url}`,
    destination.route,
  );
  return {
    answered(pool: Pool, status: number, latencyMs: number): void {
      pool.count(status >= 500, latencyMs);
      if (pool === destination.pool) end({ kind: "answered", status, latencyMs });
    },
    failed(pool: Pool, { status }: OwnAnswer): void {
      pool.count(true);
      if (pool === destination.pool && status !== 503) end({ kind: "broken" });
    },
  };
}

export function forwardRequest(request: IncomingMessage, response: ServerResponse, destination: Destination): void {
  const { cookie, url = request.url, limits = defaultLimits } = destination;
  const began = performance.now();
  const settle = destination.pool.awaitAnswer();
  const count = countRequest(request, destination);
  const headers = requestHeaders(request, destination.forwarding, destination.hidesAuthorization);
  let outgoing: ClientRequest | undefined;
  const fail = (how: OwnAnswer): void => {
    if (attempts.isOver) return;
    if (response.headersSent) return void response.destroy();
    count.failed(attempts.pool, how);
    answer(response, how.status >= 500 ? withPage(how, destination.errorPage) : how);
  };
  const relay = (incoming: IncomingMessage): void => {
    const { statusCode = 502, statusMessage } = incoming;
    // Node frames the answer as its client can read it.
    const passed = endToEnd(incoming, (name) => name === "transfer-encoding" && incoming.headers[name] === "chunked");
    const isLarge = isTooLarge(incoming, limits);
    try {
      if (isLarge) throw new RangeError("too large");
      response.writeHead(statusCode, statusMessage, cookie === undefined ? passed : [...passed, "set-cookie", cookie]);
    } catch {
      incoming.destroy();
      return fail(failure(502, limits, isLarge ? "largeAnswer" : "badAnswer"));
    }
    settle(true);
    count.answered(attempts.pool, statusCode, performance.now() - began);
    if (incoming.headers["content-length"] === undefined) response.flushHeaders();
    incoming.on("error", () => response.destroy()).pipe(response);
  };
  const attempt = (target: Target | null): void => {
    if (target === null) return fail(failure(503, limits, "untaken"));
    const transport = target.https ? { agent: tlsUpstream, ...tlsOptions(destination.serverName) } : { agent: upstream };
    const options = { ...dialOptions(target), path: url, headers, ...transport };
    outgoing = sendOnce(request, options, limits, (how, mayRepeat, isAtFault) => {
      if (!mayRepeat || !attempts.retry(isAtFault)) fail(how);
    }).once("response", relay);
    if (expectsContinue(request)) outgoing.once("continue", () => response.writeContinue());
  };
  const attempts = new Attempts(
    destination,
    "requests",
    guarded(attempt, () => fail(failure(400, limits, "badRequest"))),
    () => response.destroy(),
  );
  response.once("close", () => {
    settle(false);
    attempts.end();
    if (!response.writableFinished || !request.complete) outgoing?.destroy();
    if (response.writableFinished && !request.complete) discardBody(request);
  });
  attempts.pool.acquire(attempts);
}

/**
 * One attempt at one instance. `onFailure` is called only before an answer has begun. An early answer may be complete although the
 * connection has broken since; an incomplete one fails through its own stream.
 * `mayRepeat`: the request may be sent again. `isAtFault`: the failure counts against the instance, which it does not if a kept-alive
 * connection broke.
 */
function sendOnce(
  request: IncomingMessage,
  options: RequestOptions,
  limits: Limits,
  onFailure: (how: OwnAnswer, mayRepeat: boolean, isAtFault: boolean) => void,
): ClientRequest {
  const { method } = request;
  const own = (options.agent === tlsUpstream ? sendSecurely : send)({
    ...options,
    method,
    maxHeaderSize: limits.headerBytes,
    setHost: false,
  });
  // A request that may have had an effect is never sent twice.
  const isHarmless = !hasBody(request) && (method === "GET" || method === "HEAD");
  let state: "connecting" | "sent" | "silent" | "answered" = "connecting";
  own.once("response", () => (state = "answered"));
  own.on("error", (error: NodeJS.ErrnoException) => {
    if (state === "connecting") onFailure(failure(503, limits, "untaken"), true, !own.reusedSocket);
    else if (state === "silent") onFailure(failure(504, limits, "lateAnswer"), false, true);
    else if (state === "sent") {
      // Node's HTTP parser gives its errors this prefix.
      const isMalformedAnswer = error.code?.startsWith("HPE_");
      onFailure(brokenBy(error, limits), isHarmless && !isMalformedAnswer, !own.reusedSocket);
    }
  });
  return own.once("socket", (socket) =>
    whenConnected(socket, limits, () => {
      state = "sent";
      own.setTimeout(limits.silenceMs, () => {
        if (state === "sent") state = "silent";
        own.destroy(new Error("timeout"));
      });
      if (hasBody(request)) request.pipe(own);
      else own.end();
    }),
  );
}

/** A close with unread bytes is a reset, which could take an early answer from a client that still sends (RFC 9112, 9.6). */
function discardBody(request: IncomingMessage): void {
  const timer = setTimeout(() => request.socket.destroy(), proxyTimesMs.header);
  request
    .unpipe()
    .once("end", () => clearTimeout(timer))
    .resume();
}

/** Forwards a request for an upgrade, such as to a websocket. `head` is what the client has already sent after the request's header. */
export function forwardUpgrade(request: IncomingMessage, client: Socket, head: Buffer, destination: Destination): void {
  const { cookie, url = request.url, limits = defaultLimits } = destination;
  const began = performance.now();
  const settle = destination.pool.awaitAnswer();
  const count = countRequest(request, destination);
  client.once("close", () => settle(false));
  const headers = [
    ...requestHeaders(request, destination.forwarding, destination.hidesAuthorization),
    "connection",
    "upgrade",
    "upgrade",
    request.headers.upgrade ?? "",
  ];
  const buildHead = (pool: Pool, incoming: IncomingMessage, passed: readonly string[]): Buffer => {
    settle(true);
    count.answered(pool, incoming.statusCode ?? 502, performance.now() - began);
    const lines = [...passed, ...(cookie === undefined ? [] : ["set-cookie", cookie])].map(
      (part, at) => part + (at % 2 === 0 ? ": " : "\r\n"),
    );
    return Buffer.from(`HTTP/1.1 ${incoming.statusCode} ${incoming.statusMessage}\r\n${lines.join("")}\r\n`, "latin1");
  };
  const fail = (pool: Pool, how: OwnAnswer): void => {
    count.failed(pool, how);
    answerRaw(client, withPage(how, destination.errorPage));
  };
  // Bytes go through unread only after the instance has agreed to the upgrade.
  withInstance(
    destination,
    client,
    (pool) => fail(pool, failure(503, limits, "untaken")),
    (server, pool) => {
      const outgoing = send({
        createConnection: () => server,
        method: request.method,
        path: url,
        headers,
        maxHeaderSize: limits.headerBytes,
        setHost: false,
      });
      outgoing.on("upgrade", (incoming, _socket, rest) => {
        client.write(Buffer.concat([buildHead(pool, incoming, incoming.rawHeaders), rest]));
        server.write(head);
        splice(client, server, limits);
      });
      // The instance has refused the upgrade. Its answer is passed on, and ends with the connection.
      outgoing.on("response", (incoming) => {
        client.write(
          buildHead(pool, incoming, [...endToEnd(incoming, (name) => name === "transfer-encoding"), "connection", "close"]),
        );
        incoming
          .on("error", () => client.destroy())
          .on("end", () => endSoon(client, ""))
          .pipe(client, { end: false });
      });
      // The proxy can give an answer of its own only while the client has got no byte of the instance's.
      outgoing.on("error", (error) =>
        client.bytesWritten === writtenBefore && !client.destroyed ? fail(pool, brokenBy(error, limits)) : client.destroy(),
      );
      const writtenBefore = client.bytesWritten;
      outgoing.setTimeout(limits.silenceMs, () => outgoing.destroy()).end();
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
    splice(client, server, destination.limits ?? defaultLimits);
  });
}

/** Connects to an instance, with retries, and passes the connection to `use`. Calls `fail` when no instance takes it. */
function withInstance(
  destination: Destination,
  client: Socket,
  fail: (pool: Pool) => void,
  use: (server: Socket, pool: Pool) => void,
): void {
  let server: Socket | undefined;
  const attempt = (target: Target | null): void => {
    if (target === null) return fail(attempts.pool);
    const options = { ...dialOptions(target), allowHalfOpen: true };
    const own: Socket = target.https ? connectSecurely({ ...options, ...tlsOptions(destination.serverName) }) : connect(options);
    server = own.setNoDelay();
    let isConnected = false;
    own.on("error", () => {
      if (isConnected || attempts.isOver) return;
      if (!attempts.retry(true)) fail(attempts.pool);
    });
    whenConnected(own, destination.limits ?? defaultLimits, () => {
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

/** Joins two connections in both directions, until one closes or the client's is idle for `tunnelMs`. */
function splice(client: Socket, server: Socket, { tunnelMs }: Limits): void {
  client.setTimeout(tunnelMs, () => client.destroy());
  server.setTimeout(0).once("close", (hadError) => (hadError ? client.destroy() : endSoon(client, "")));
  client.pipe(server).pipe(client);
}

/** Closes once all is written, or the other side has read nothing for long. */
function endSoon(socket: Socket, text: string): void {
  if (text !== "") socket.write(text);
  socket.setTimeout(proxyTimesMs.header, () => socket.destroy()).destroySoon();
}

function whenConnected(socket: Socket, { connectMs }: Limits, then: () => void): void {
  if (!socket.connecting) return then();
  const timer = setTimeout(() => socket.destroy(new Error("no connection")), connectMs);
  socket.once("close", () => clearTimeout(timer));
  socket.once("encrypted" in socket ? "secureConnect" : "connect", () => {
    clearTimeout(timer);
    then();
  });
}

/** Wraps `act` so that `otherwise` runs when it throws. Node's client throws on some requests that its server accepts. */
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

export const clientAddress = peerAddress;
