/**
 * The HTTP API for programs: JSON over mutual TLS, with several members to ask. Failures are values. A request is repeated at another member
 * only where that cannot do a thing twice: when it was not sent, when a starting or ending member has declined it, when it is a read, or
 * when it carries an idempotency key. A request that a member turns away with Retry-After is sent again after that time.
 *
 * It uses Node's own https, which a short-lived program has loaded in a tenth of the time that undici takes.
 */
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { request, type Agent } from "node:https";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { reasons, reject, type Reason, type Rejection } from "@aether/core/internal/kernel/command";
import { parseJson } from "@aether/core/internal/kernel/json";
import { streamBody, readText } from "./answer-body.ts";
import { isEndpoint } from "./endpoint.ts";
import { readFeed, type FeedSource, type LinesCall } from "./feed-reader.ts";
import { repeatWhileThrottled, retryAfterMsOf } from "./retry-after.ts";
import { ServerRefused, tlsAgent, type ClientTlsOptions } from "../../base/pki/tls.ts";

export interface HttpClientOptions {
  /** "host:port" of members, "[v6]:port" too. The one that answered last is asked first. RangeError on what is none. */
  readonly endpoints: readonly string[];
  readonly tls: ClientTlsOptions;
  /** For one member's answer, from when the request has a connection of its own. Default 10 s. */
  readonly timeoutMs?: number;
  /** For a new connection with its handshake, before the next member is asked. Default 2 s. */
  readonly connectMs?: number | undefined;
  /** Told of every answer, also of a refusal or a feed. Must not throw. */
  readonly onHeaders?: (headers: IncomingHttpHeaders, endpoint: string) => void;
}

export interface HttpCall {
  /** Bytes go as they are, all else as JSON. */
  readonly body?: unknown;
  /** The request may then be repeated safely. */
  readonly idempotencyKey?: string;
  /** If-Match: the version the write was decided on. */
  readonly ifVersion?: number;
  readonly timeoutMs?: number;
}

export type HttpAnswer =
  | {
      readonly ok: true;
      readonly status: number;
      readonly body: unknown;
      readonly headers: IncomingHttpHeaders;
      readonly endpoint: string;
    }
  | { readonly ok: false; readonly rejection: Rejection; readonly problem: Readonly<Record<string, unknown>> };

export type { LinesCall };

export type BytesAnswer =
  | { readonly ok: true; readonly bytes: AsyncIterable<Uint8Array> }
  | { readonly ok: false; readonly rejection: Rejection; readonly problem: Readonly<Record<string, unknown>> };

export interface HttpClient {
  /** Never rejects. */
  call(method: "GET" | "PUT" | "POST" | "DELETE", path: string, call?: HttpCall): Promise<HttpAnswer>;
  /**
   * Reads an answer of any size. `bytes` gives it as it comes, and rejects when it breaks off before its end. The call itself never rejects.
   */
  bytes(path: string, call?: Pick<HttpCall, "timeoutMs">): Promise<BytesAnswer>;
  /** Reads NDJSON and resumes after a broken connection. Null when the server ended it or onLine had enough. Rejects with what onLine throws. */
  lines(call: LinesCall): Promise<Rejection | null>;
  /** Breaks off all requests under way. A call of `lines` then ends as `not_ready`. */
  close(): void;
}

const connectMsDefault = 2_000;
/** A member gives up on a write after this time. A client waits longer, so that the answer arrives and names the cause. */
export const writeDeadlineMs = 10_000;
const answerMs = (method: string): number => (method === "GET" ? 10_000 : writeDeadlineMs + 2_000);

/** Refusals that say nothing about other members: compacted here, too many readers here, not ready. A long read then asks the next member. */
const elsewhereStatuses: ReadonlySet<number | undefined> = new Set([410, 429, 503]);

export function openHttpClient(o: HttpClientOptions): HttpClient {
  const wrong = o.endpoints.find((endpoint) => !isEndpoint(endpoint));
  if (o.endpoints.length === 0 || wrong !== undefined) throw new RangeError(`not "host:port": ${wrong ?? "no endpoint at all"}`);
  const agent = tlsAgent(o.tls, 8);
  /** A feed may never give its connection back, so no call waits behind one. */
  const feedAgent = tlsAgent(o.tls, Infinity);
  let order = [...o.endpoints];
  const closing = new AbortController();
  /** Asks the members in turn. A member that declines is passed over for a long read, and for any call if it is starting or ending. */
  const askInTurn = async (through: Agent, method: string, path: string, call: HttpCall): Promise<Reached | Refused> => {
    const failures: string[] = [];
    let refused = false;
    let declined: Declined | null = null;
    const limits = { timeoutMs: call.timeoutMs ?? o.timeoutMs ?? answerMs(method), connectMs: o.connectMs ?? connectMsDefault };
    for (const endpoint of order) {
      const attempt = await ask(through, endpoint, method, path, { ...call, ...limits });
      if (attempt.kind === "answer") {
        const reached = { message: attempt.message, endpoint };
        o.onHeaders?.(attempt.message.headers, endpoint);
        if (elsewhereStatuses.has(attempt.message.statusCode)) {
          declined = { ...(await readRefusal(reached)), ...retryAfterMsOf(attempt.message) };
          if (through === feedAgent || isRestarting(declined.rejection)) continue;
          return declined;
        }
        order = [endpoint, ...order.filter((other) => other !== endpoint)];
        return reached;
      }
      failures.push(`${endpoint} ${attempt.why}`);
      refused ||= attempt.kind === "refused";
      if (attempt.kind === "unknown" && !isRepeatable(method, call))
        return unanswered(ambiguous(`${method} ${path}`, attempt.why));
    }
    return declined ?? unanswered(noMemberAnswers(failures, refused));
  };
  const firstAnswer: typeof askInTurn = (...asked) => repeatWhileThrottled(() => askInTurn(...asked), closing.signal);
  const openBody = async (path: string, call: HttpCall = {}): Promise<Reached | Refused> => {
    const reached = await firstAnswer(feedAgent, "GET", path, call);
    return "ok" in reached || reached.message.statusCode === 200 ? reached : readRefusal(reached);
  };
  const feeds: FeedSource = {
    open: (path) => openBody(path).then((reached) => ("ok" in reached ? reached.rejection : reached)),
    avoid: (endpoint) => void (order = [...order.filter((other) => other !== endpoint), endpoint]),
    isClosed: () => closing.signal.aborted,
  };
  return {
    call: async (method, path, call = {}) => {
      const reached = await firstAnswer(agent, method, path, call);
      if ("ok" in reached) return reached;
      const text = await readText(reached.message);
      if (typeof text === "string") return parseAnswer(reached, text);
      if (!isRepeatable(method, call)) return unanswered(ambiguous(`${method} ${path}`, text.message));
      return unanswered(reject("not_ready", `${method} ${path}: ${text.message}`, "ask again"));
    },
    bytes: async (path, call) => {
      const reached = await openBody(path, call);
      return "ok" in reached ? reached : { ok: true, bytes: streamBody(reached.message) };
    },
    lines: (call) => readFeed(feeds, call),
    close: () => {
      closing.abort();
      agent.destroy();
      feedAgent.destroy();
    },
  };
}

const isRepeatable = (method: string, call: HttpCall): boolean => method === "GET" || call.idempotencyKey !== undefined;
const unanswered = (rejection: Rejection): Refused => ({ ok: false, rejection, problem: {} });

function noMemberAnswers(failures: readonly string[], refused: boolean): Rejection {
  const explanation = `no member answers: ${failures.join("; ")}`;
  if (refused) return reject("unauthenticated", explanation, "is this certificate of this cluster, and still valid?");
  return reject("not_ready", explanation, "is the cluster up?");
}

interface Reached {
  readonly message: IncomingMessage;
  readonly endpoint: string;
}
interface Limits {
  readonly timeoutMs: number;
  readonly connectMs: number;
}
type Refused = Extract<HttpAnswer, { ok: false }>;
type Declined = Refused & { readonly retryAfterMs?: number };
type Attempt =
  | { readonly kind: "answer"; readonly message: IncomingMessage }
  /** `unsent`: no TLS connection came up. `refused`: one side rejected the other's certificate. `unknown`: sent, but not answered. */
  | { readonly kind: "unsent" | "refused" | "unknown"; readonly why: string };

/** Connections whose handshake is done. `reusedSocket` does not tell: it is false for a request that has waited in the agent's queue. */
const secured = new WeakSet<object>();

function encodeBody(body: unknown): Uint8Array | null {
  if (body === undefined) return null;
  return body instanceof Uint8Array ? body : Buffer.from(JSON.stringify(body));
}

/** Sends the request to one member, and resolves when the head of its answer has come or the attempt has failed. */
function ask(agent: Agent, endpoint: string, method: string, path: string, call: HttpCall & Limits): Promise<Attempt> {
  const { timeoutMs, connectMs } = call;
  const place = parseAddress(endpoint);
  if (place === null) throw new RangeError(`not "host:port": ${endpoint}`);
  const body = encodeBody(call.body);
  const type = call.body instanceof Uint8Array ? "application/octet-stream" : "application/json";
  const headers = {
    accept: "application/json",
    ...(body === null ? {} : { "content-type": type, "content-length": String(body.length) }),
    ...(call.idempotencyKey === undefined ? {} : { "idempotency-key": call.idempotencyKey }),
    ...(call.ifVersion === undefined ? {} : { "if-match": `"${call.ifVersion}"` }),
  };
  return new Promise((resolve) => {
    let sent = false;
    const req = request({ agent, ...place, method, path, headers });
    let answering: NodeJS.Timeout | undefined;
    let connecting: NodeJS.Timeout | undefined;
    const settle = (attempt: Attempt): void => {
      clearTimeout(answering);
      clearTimeout(connecting);
      resolve(attempt);
    };
    req.on("socket", (socket) => {
      answering = setTimeout(() => req.destroy(new Error(`no answer within ${timeoutMs} ms`)), timeoutMs);
      // A kept-alive connection is secure already; on a new one nothing leaves before the handshake is done.
      sent = secured.has(socket);
      if (sent) return;
      connecting = setTimeout(() => req.destroy(new Error(`no connection within ${connectMs} ms`)), connectMs);
      socket.once("secureConnect", () => {
        clearTimeout(connecting);
        secured.add(socket);
        sent = true;
      });
    });
    req.on("response", (message) => settle({ kind: "answer", message }));
    req.on("error", (error: NodeJS.ErrnoException) => {
      // In TLS 1.3 the server checks the client's certificate after the client considers itself connected. An alert means that it read no
      // request.
      const refused = error instanceof ServerRefused || (error.code ?? "").includes("ALERT");
      const fate = sent ? "unknown" : "unsent";
      settle({ kind: refused ? "refused" : fate, why: error.code ?? error.message });
    });
    req.end(body ?? undefined);
  });
}

export async function readRefusal(reached: Reached): Promise<Refused> {
  const text = await readText(reached.message);
  const answer = parseAnswer(reached, typeof text === "string" ? text : "");
  return answer.ok ? unanswered(reject("not_ready", `status ${answer.status} from ${reached.endpoint}`, "")) : answer;
}

function parseAnswer(reached: Reached, text: string): HttpAnswer {
  const { statusCode: status = 0, headers } = reached.message;
  const body = text === "" ? null : parseJson(text);
  if (status >= 200 && status < 300 && body !== undefined) return { ok: true, status, body, headers, endpoint: reached.endpoint };
  const problem = (typeof body === "object" && body !== null ? body : {}) as Record<string, unknown>;
  const { reason, message, hint } = problem;
  const known = typeof reason === "string" && reason in reasons;
  const explanation = typeof message === "string" ? message : `status ${status} from ${reached.endpoint}: ${text.slice(0, 120)}`;
  const rejection = reject(
    known ? (reason as Reason) : reasonOfStatus(status),
    explanation,
    typeof hint === "string" ? hint : "",
  );
  return { ok: false, rejection, problem };
}

/** For an answer that is no problem document of Aether's: it comes from a proxy, or from a server that is no member. */
function reasonOfStatus(status: number): Reason {
  const found = Object.entries(reasons).find(([, known]) => known.status === status);
  return found === undefined ? "not_ready" : (found[0] as Reason);
}

const ambiguous = (what: string, why: string): Rejection =>
  reject("ambiguous", `${what} may or may not have been done: ${why}`, "read back first, or send it with an idempotency key");

/** A member that is starting or ending has done nothing, and another one can answer. It is recognised by its words. */
const isRestarting = ({ message }: Rejection): boolean =>
  /^this node does not take part yet|^the read was not confirmed: stopped/.test(message);
