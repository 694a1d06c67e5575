/** Answers browsers: the page's files, sign-in, and those of the API's routes that `sessionRoutes` allows, as the session's person. */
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
import { listRoutes, refuseSession, sessionRoutes, validateSessionRequest } from "./session-routes.ts";
import type { Opened, Session, Sessions } from "./sessions.ts";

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

/** Room for a provider's code. */
const signInBytesMax = 16 * 1024;
/** How often the sessions of open answers and websockets are checked. */
const checkMs = 250;

export class Site {
  readonly #parts: SiteParts;
  /** Answers and websockets that are under way. */
  readonly #open = new Map<ServerResponse | Duplex, Session>();
  #timer: NodeJS.Timeout | undefined;

  constructor(parts: SiteParts) {
    this.#parts = parts;
  }

  /** `entry` says how browsers reach this server: its scheme, and the origins whose pages may call it. */
  serve(server: Server, entry: Entry): void {
    const failed = (socket: Duplex) => (error: unknown) => {
      socket.destroy();
      this.#parts.onError(error);
    };
    server.on("clientError", (_error, socket) => socket.destroy());
    server.on("request", (req, res) => {
      this.#request(req, res, entry).then((refusal) => refusal && sendProblem(res, refusal), failed(req.socket));
    });
    server.on("upgrade", (req, socket, head) => {
      socket.on("error", () => socket.destroy());
      const refuse = (refusal: Rejection): void =>
        refuseUpgrade(
          socket.once("finish", () => socket.destroy()),
          refusal,
        );
      this.#upgrade(req, socket, head, entry).then((refusal) => refusal && refuse(refusal), failed(socket));
    });
  }

  /** Resolves with a refusal for the caller to send, or with nothing when the request is taken care of. The same holds for `#upgrade`. */
  async #request(req: IncomingMessage, res: ServerResponse, entry: Entry): Promise<Rejection | void> {
    res.setHeaders(new Map(Object.entries(guardHeaders)));
    const refusal = browserRefusal(req.headers, entry);
    if (refusal !== null) return refusal;
    res.setHeaders(new Map(Object.entries(corsHeaders(req.headers))));
    if (req.method === "OPTIONS") return void res.writeHead(204, preflightHeaders).end();
    const [path = ""] = (req.url ?? "").split("?");
    if (path === sessionPath && req.method === "POST") return this.#signIn(req, res, entry);
    if (path === loginStartPath || path === loginEndPath) return this.#logIn(path, req, res, entry);
    if (path !== sessionPath && !path.startsWith("/v1/"))
      return this.#sendFile(path === callbackPath ? "/" : path, req, res, entry);
    const session = await this.#parts.sessions.authenticate(readToken(req.headers));
    if ("rejected" in session) return session;
    if (path === sessionPath) {
      if (req.method === "DELETE") return (await this.#parts.sessions.signOut(session)) ?? sendJson(res, {});
      return req.method === "GET"
        ? sendJson(res, this.#describe(session.row, entry))
        : reject("invalid", `${path} takes GET, POST, DELETE`);
    }
    const call = this.#admit(req, res, session);
    if (call === null || "rejected" in call) return call ?? undefined;
    this.#parts.onRequest(req, res, call);
  }

  async #upgrade(req: IncomingMessage, socket: Duplex, head: Buffer, entry: Entry): Promise<Rejection | void> {
    const session = browserRefusal(req.headers, entry) ?? (await this.#parts.sessions.authenticate(readToken(req.headers)));
    const call = "rejected" in session ? session : this.#admit(req, socket, session);
    if (call === null || "rejected" in call) return call ?? undefined;
    this.#parts.onUpgrade(req, socket, head, call);
  }

  /** Null when the browser has gone meanwhile. An admitted answer or websocket is closed when its session ends. */
  #admit(req: IncomingMessage, answer: ServerResponse | Duplex, session: Session): Call | Rejection | null {
    if (answer.destroyed || req.socket.destroyed) return null;
    const call = admitCaller(req, { name: session.row.name, role: session.row.role }, this.#parts.onRefused);
    if ("rejected" in call) return call;
    if (!sessionRoutes.has(call.route)) return refuseSession(`${call.route.method} ${call.route.path}`);
    this.#open.set(answer, session);
    this.#timer ??= setInterval(() => this.#closeEnded(), checkMs).unref();
    answer.once("close", () => this.#open.delete(answer));
    return { ...call, validate: (request) => validateSessionRequest(call, request) };
  }

  #closeEnded(): void {
    for (const [answer, session] of this.#open) if (!this.#parts.sessions.holds(session)) answer.destroy();
    if (this.#open.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  async #signIn(req: IncomingMessage, res: ServerResponse, entry: Entry): Promise<Rejection | void> {
    const code = (await readJson(req))?.["code"];
    if (typeof code !== "string")
      return reject("invalid", `send {"code": "…"} as application/json, in at most ${signInBytesMax} bytes`);
    const opened = await this.#parts.sessions.signIn(code, addressOf(req));
    if ("rejected" in opened && opened.reason === "unauthenticated")
      this.#parts.onRefused("dashboard: invalid link", "", addressOf(req));
    return this.#welcome(opened, res, entry);
  }

  /** A login at the OpenID Connect provider. It sends the browser back to the page's origin, which need not be this member's. */
  async #logIn(path: string, req: IncomingMessage, res: ServerResponse, entry: Entry): Promise<Rejection | void> {
    const { logins, sessions } = this.#parts;
    const { origin } = req.headers;
    const from = addressOf(req);
    const send = (answer: object | Rejection) => (isRefusal(answer) ? answer : sendJson(res, answer));
    if (req.method === "GET" && path === loginStartPath) return send(logins.pageProvider());
    const body = req.method === "POST" ? await readJson(req) : null;
    if (body === null || origin === undefined) return reject("invalid", `${path} takes a POST of JSON from the dashboard's page`);
    if (path === loginStartPath) return send(await logins.beginOnPage(origin, from));
    const terms = await logins.endOnPage(origin, body, from);
    return "rejected" in terms ? terms : this.#welcome(await sessions.signInAs(terms, from), res, entry);
  }

  #welcome(opened: Opened | Rejection, res: ServerResponse, entry: Entry): Rejection | void {
    if ("rejected" in opened) return opened;
    sendJson(res, { ...this.#describe(opened.row, entry), token: opened.token } satisfies SignInAnswer);
  }

  #describe({ name, role, until }: DashboardRow, { origins }: Entry): SessionAnswer {
    const tenant = tenantOf({ name }) ?? null;
    const routes = listRoutes({ name, role });
    return { name, role, tenant, routes, expires: until, cluster: this.#parts.cluster, origins: origins() };
  }

  async #sendFile(
    path: string,
    { method, headers }: IncomingMessage,
    res: ServerResponse,
    entry: Entry,
  ): Promise<Rejection | void> {
    const file = method === "GET" || method === "HEAD" ? (await this.#parts.files()).get(path) : undefined;
    if (file === undefined)
      return reject("not_found", "the dashboard has no such file", "open the link that aether dashboard prints");
    const head = { "content-security-policy": pagePolicy(entry.origins()), "cache-control": "no-cache", etag: file.etag };
    if (headers["if-none-match"] === file.etag) return void res.writeHead(304, head).end();
    const isPacked = /\bgzip\b/.test(headers["accept-encoding"] ?? "");
    const body = isPacked ? file.gzip : file.body;
    res.writeHead(200, {
      ...head,
      "content-type": file.type,
      "content-length": body.length,
      ...(isPacked && { "content-encoding": "gzip" }),
    });
    res.end(body);
  }
}

const addressOf = ({ socket }: IncomingMessage): string => plainAddress(socket.remoteAddress);

async function readJson(req: IncomingMessage): Promise<JsonObject | null> {
  const isShort = Number(req.headers["content-length"]) <= signInBytesMax;
  const isJson = /^application\/json\b/i.test(req.headers["content-type"] ?? "");
  if (!isShort || !isJson) return null;
  return objectOf(Buffer.concat((await req.toArray().catch(() => [])) as Buffer[]).toString());
}

function sendJson(res: ServerResponse, body: object): void {
  res.setHeader("content-type", "application/json").end(JSON.stringify(body));
}
