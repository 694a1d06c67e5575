/**
 * Answers browsers: with the page's files, with a session, and with those routes of the API that a session may call.
 *
 * A request is decided in this order:
 * 1. A foreign `Host` or `Origin` is refused, before anything else is looked at and without CORS headers.
 * 2. A CORS preflight (OPTIONS) is answered for any path. It carries no token.
 * 3. Signing in, by a link's code or at the provider of logins, needs no session.
 * 4. Any path outside `/session` and `/v1/` is a file of the page. Files need no session, because the page itself does the signing in.
 * 5. Everything else needs the token of a valid session. Without one, even a path that does not exist is refused as unauthenticated.
 * 6. `/session` describes or ends that session.
 * 7. A call of the API must be open to the session's person, and then also to sessions, which may do less than their person.
 *
 * A websocket passes only steps 1, 5 and 7. An answer or a websocket of the API that is still open when its session ends is cut off.
 */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import {
  callbackPath,
  loginEndPath,
  loginStartPath,
  sessionPath,
  type SessionAnswer,
  type SignInAnswer,
} from "@aether/core/internal/identity/dashboard-login/protocol";
import type { DashboardRow } from "@aether/core/internal/identity/dashboard-login/state";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import { plainAddress } from "../../base/http/plain-address.ts";
import { refuseUpgrade, sendProblem } from "../../base/http/problem.ts";
import { objectOf, type JsonObject } from "../../identity/login/provider-client.ts";
import type { LoginService } from "../../identity/login/service.ts";
import { isRefusal } from "../../cluster/server/handler.ts";
import { admitCaller, type Call, type HttpsServerOptions } from "../../cluster/server/https-server.ts";
import {
  browserRefusal,
  corsHeaders,
  guardHeaders,
  pagePolicy,
  preflightHeaders,
  readToken,
  type Entry,
} from "./browser-rules.ts";
import { listRoutes, refuseSession, sessionRoutesOf, validateSessionRequest } from "./session-routes.ts";
import { identifyBrowser } from "./browser-cookie.ts";
import type { Opened, Session, Sessions } from "./sessions.ts";

/** `onRequest` and `onUpgrade` carry out an admitted call of the API. `onRefused` records a refused attempt. */
export interface SiteParts extends Pick<HttpsServerOptions, "onRequest" | "onUpgrade" | "onRefused"> {
  readonly cluster: string;
  readonly sessions: Sessions;
  readonly logins: Pick<LoginService, "pageProvider" | "beginOnPage" | "endOnPage">;
  /** The page's files, by the paths of their URLs. */
  readonly files: () => Promise<
    ReadonlyMap<string, { readonly type: string; readonly etag: string } & Record<"body" | "gzip", Uint8Array>>
  >;
  readonly onError: (error: unknown) => void;
}

/** A refusal that the caller still has to send, or nothing if the request is taken care of. */
type Outcome = Rejection | void;

/** The way back to the browser: the response to a request, or the socket of a websocket. */
type Channel = ServerResponse | Duplex;

/** The largest body of a sign-in. It has room for a provider's code. */
const signInBytesMax = 16 * 1024;
/** How often the sessions of open channels are checked. */
const sessionCheckMs = 250;

export class Site {
  readonly #parts: SiteParts;
  /** The calls of the API that are under way, each with the session that made it. */
  readonly #openChannels = new Map<Channel, Session>();
  /** Runs from the first open channel until a check finds none. */
  #sessionCheckTimer: NodeJS.Timeout | undefined;

  constructor(parts: SiteParts) {
    this.#parts = parts;
  }

  /**
   * `entry` says how browsers reach this server: its scheme, and the origins whose pages may call it. A refusal is sent as a problem
   * document. After malformed HTTP or an exception, the connection is closed without an answer; only the exception goes to `onError`.
   */
  serve(server: Server, entry: Entry): void {
    server.on("clientError", (_error, socket) => socket.destroy());
    server.on("request", (req, res) => {
      const { socket } = req;
      this.#handleRequest(req, res, entry).then(
        (refusal) => refusal && sendProblem(res, refusal),
        (error: unknown) => this.#abort(socket, error),
      );
    });
    server.on("upgrade", (req, socket, head) => {
      socket.on("error", () => socket.destroy());
      this.#handleUpgrade(req, socket, head, entry).then(
        (refusal) => refusal && refuseAndClose(socket, refusal),
        (error: unknown) => this.#abort(socket, error),
      );
    });
  }

  #abort(socket: Duplex, error: unknown): void {
    socket.destroy();
    this.#parts.onError(error);
  }

  async #handleRequest(req: IncomingMessage, res: ServerResponse, entry: Entry): Promise<Outcome> {
    // The headers against framing, sniffing and caching come first, so that a refusal has them too.
    res.setHeaders(new Map(Object.entries(guardHeaders)));
    // Without TLS the host must be a loopback name. An `Origin`, if there is one, must be the request's own or a member's.
    const foreignRefusal = browserRefusal(req.headers, entry);
    if (foreignRefusal !== null) return foreignRefusal;
    res.setHeaders(new Map(Object.entries(corsHeaders(req.headers))));
    if (req.method === "OPTIONS") {
      res.writeHead(204, preflightHeaders).end();
      return;
    }

    const [path = ""] = (req.url ?? "").split("?");
    if (path === sessionPath && req.method === "POST") return this.#signInByLink(req, res, entry);
    if (path === loginStartPath || path === loginEndPath) return this.#logInAtProvider(path, req, res, entry);
    // The provider sends the browser back to `callbackPath`. The page is served there too, and ends the login.
    if (path === callbackPath) return this.#sendFile("/", req, res, entry);
    const needsSession = path === sessionPath || path.startsWith("/v1/");
    if (!needsSession) return this.#sendFile(path, req, res, entry);

    const session = await this.#parts.sessions.authenticate(readToken(req.headers));
    if ("rejected" in session) return session;
    if (path === sessionPath) return this.#describeOrEndSession(session, req, res, entry);
    return this.#admitCall(req, res, session, (call) => this.#parts.onRequest(req, res, call));
  }

  async #handleUpgrade(req: IncomingMessage, socket: Duplex, head: Buffer, entry: Entry): Promise<Outcome> {
    const foreignRefusal = browserRefusal(req.headers, entry);
    if (foreignRefusal !== null) return foreignRefusal;
    const session = await this.#parts.sessions.authenticate(readToken(req.headers));
    if ("rejected" in session) return session;
    return this.#admitCall(req, socket, session, (call) => this.#parts.onUpgrade(req, socket, head, call));
  }

  /** Passes a call of the API to `carryOut` if the session may make it, and watches its channel from then on. */
  #admitCall(req: IncomingMessage, channel: Channel, session: Session, carryOut: (call: Call) => void): Outcome {
    // Authenticating can wait for this member to catch up. If the browser has left meanwhile, the call is neither carried out nor refused.
    // Its channel is not watched either: the `close` event that would remove it may be over.
    const hasBrowserLeft = channel.destroyed || req.socket.destroyed;
    if (hasBrowserLeft) return;
    // The route policy is that of the API's own port. It refuses an unknown path or method, and a route that is closed to the person's role
    // or tenant. Only that last refusal goes to `onRefused`.
    const { name, role } = session.row;
    const call = admitCaller(req, { name, role }, this.#parts.onRefused, this.#parts.sessions.rightsOf(name));
    if ("rejected" in call) return call;
    // A token is easier to steal than a certificate's key. So a session gets only a viewer's reads and the routes behind the page's buttons.
    // Any other route is forbidden even to an operator, and that refusal does not go to `onRefused`.
    if (!sessionRoutesOf(call.caller).has(call.route)) return refuseSession(`${call.route.method} ${call.route.path}`);
    this.#watch(channel, session);
    // `validate` runs once the request is decoded. It refuses a request that would reach the secrets that members use themselves.
    carryOut({ ...call, validate: (request) => validateSessionRequest(call, request) });
  }

  #watch(channel: Channel, session: Session): void {
    this.#openChannels.set(channel, session);
    this.#sessionCheckTimer ??= setInterval(() => this.#closeChannelsOfEndedSessions(), sessionCheckMs).unref();
    channel.once("close", () => this.#openChannels.delete(channel));
  }

  /** A session ends when it expires, is signed out or revoked, or when its person loses access. */
  #closeChannelsOfEndedSessions(): void {
    for (const [channel, session] of this.#openChannels) {
      if (!this.#parts.sessions.holds(session)) channel.destroy();
    }
    if (this.#openChannels.size > 0) return;
    clearInterval(this.#sessionCheckTimer);
    this.#sessionCheckTimer = undefined;
  }

  async #describeOrEndSession(session: Session, req: IncomingMessage, res: ServerResponse, entry: Entry): Promise<Outcome> {
    if (req.method === "GET") return sendJson(res, this.#describeSession(session.row, entry));
    // The refusal names POST too, which signs in and never gets here.
    if (req.method !== "DELETE") return reject("invalid", `${sessionPath} takes GET, POST, DELETE`);
    // Signing out is a write to the log, so it can fail, for example without a quorum.
    const refusal = await this.#parts.sessions.signOut(session);
    if (refusal !== null) return refusal;
    sendJson(res, {});
  }

  /** Turns the one-time code of a link into a session. */
  async #signInByLink(req: IncomingMessage, res: ServerResponse, entry: Entry): Promise<Outcome> {
    const body = await readJson(req);
    const code = body?.["code"];
    if (typeof code !== "string")
      return reject("invalid", `send {"code": "…"} as application/json, in at most ${signInBytesMax} bytes`);
    const opened = await this.#parts.sessions.signIn(code, { address: addressOf(req), id: identifyBrowser(req, res) });
    // Only a code that is wrong, used or expired, or whose person has lost access, is recorded. Other failures, such as a member that lags,
    // say nothing against the caller.
    const isCodeInvalid = "rejected" in opened && opened.reason === "unauthenticated";
    if (isCodeInvalid) this.#parts.onRefused("dashboard: invalid link", "", addressOf(req));
    return this.#sendNewSession(opened, res, entry);
  }

  /**
   * A login at the OpenID Connect provider takes three requests:
   * 1. GET `loginStartPath` asks whether there is a provider.
   * 2. POST `loginStartPath` begins the login.
   * 3. POST `loginEndPath` brings the provider's code, and opens the session.
   */
  async #logInAtProvider(path: string, req: IncomingMessage, res: ServerResponse, entry: Entry): Promise<Outcome> {
    const { logins, sessions } = this.#parts;
    const { origin } = req.headers;
    const address = addressOf(req);
    if (req.method === "GET" && path === loginStartPath) return sendUnlessRefusal(res, logins.pageProvider());
    const body = req.method === "POST" ? await readJson(req) : null;
    // Both POSTs need an `Origin`: the provider sends the browser back to the page's origin, which need not be this member's.
    if (body === null || origin === undefined) return reject("invalid", `${path} takes a POST of JSON from the dashboard's page`);
    if (path === loginStartPath) return sendUnlessRefusal(res, await logins.beginOnPage(origin, address));
    const terms = await logins.endOnPage(origin, body, address);
    if ("rejected" in terms) return terms;
    const opened = await sessions.signInAs(terms, { address, id: identifyBrowser(req, res) });
    return this.#sendNewSession(opened, res, entry);
  }

  /** No other answer contains the session's token. */
  #sendNewSession(opened: Opened | Rejection, res: ServerResponse, entry: Entry): Outcome {
    if ("rejected" in opened) return opened;
    sendJson(res, { ...this.#describeSession(opened.row, entry), token: opened.token } satisfies SignInAnswer);
  }

  /** `routes` tells the page what this session may call, and `origins` where to go on when this member dies. */
  #describeSession({ name, role, until }: DashboardRow, { origins }: Entry): SessionAnswer {
    const tenant = tenantOf({ name }) ?? null;
    const { scope } = this.#parts.sessions.rightsOf(name);
    const routes = listRoutes({ name, role }, scope !== undefined);
    return {
      name,
      role,
      tenant,
      ...(scope && { applications: scope.applications }),
      routes,
      expires: until,
      cluster: this.#parts.cluster,
      origins: origins(),
    };
  }

  /** Any method other than GET and HEAD is answered as if the file did not exist. */
  async #sendFile(path: string, { method, headers }: IncomingMessage, res: ServerResponse, entry: Entry): Promise<Outcome> {
    const isRead = method === "GET" || method === "HEAD";
    const file = isRead ? (await this.#parts.files()).get(path) : undefined;
    if (file === undefined)
      return reject("not_found", "the dashboard has no such file", "open the link that aether dashboard prints");
    // These headers replace the stricter ones of other answers: the page may run its scripts and call the members, and a browser may keep
    // a file if it asks again before each use. A 304 has them too, because the members can change while the file stays the same.
    const fileHeaders = { "content-security-policy": pagePolicy(entry.origins()), "cache-control": "no-cache", etag: file.etag };
    if (headers["if-none-match"] === file.etag) {
      res.writeHead(304, fileHeaders).end();
      return;
    }
    const acceptsGzip = /\bgzip\b/.test(headers["accept-encoding"] ?? "");
    const body = acceptsGzip ? file.gzip : file.body;
    res.writeHead(200, {
      ...fileHeaders,
      "content-type": file.type,
      "content-length": body.length,
      ...(acceptsGzip && { "content-encoding": "gzip" }),
    });
    // Node leaves the body out of the answer to a HEAD.
    res.end(body);
  }
}

const addressOf = ({ socket }: IncomingMessage): string => plainAddress(socket.remoteAddress);

/** Closes the socket as soon as the refusal is written, without waiting for the browser to close its side. */
function refuseAndClose(socket: Duplex, refusal: Rejection): void {
  socket.once("finish", () => socket.destroy());
  refuseUpgrade(socket, refusal);
}

/**
 * Null unless the body is a whole JSON object, sent as `application/json`. Anybody may send one, so a body is read only if its
 * `Content-Length` is within the limit. A chunked body has no such header, and gives null too.
 */
async function readJson(req: IncomingMessage): Promise<JsonObject | null> {
  const isShort = Number(req.headers["content-length"]) <= signInBytesMax;
  const isJson = /^application\/json\b/i.test(req.headers["content-type"] ?? "");
  if (!isShort || !isJson) return null;
  const chunks = (await req.toArray().catch(() => [])) as Buffer[];
  return objectOf(Buffer.concat(chunks).toString());
}

function sendUnlessRefusal(res: ServerResponse, answer: object | Rejection): Outcome {
  if (isRefusal(answer)) return answer;
  sendJson(res, answer);
}

function sendJson(res: ServerResponse, body: object): void {
  res.setHeader("content-type", "application/json").end(JSON.stringify(body));
}
