/** Requests to the member that the page is talking to. */
import type * as protocol from "@aether/core/internal/identity/dashboard-login/protocol";
import { may, state, update, type Problem } from "./state.ts";

const tokenKey = "aether-token";
const originsKey = "aether-origins";
const socketProtocol: typeof protocol.socketProtocol = "aether";
const answerMs = 30_000;
const silenceMs = 6_000;

let origin = location.origin;
/** Where the browser keeps nothing, the session lasts as long as the page. */
let token = stored(() => localStorage.getItem(tokenKey));

export const hasToken = (): boolean => token !== null;

export function keepToken(next: string | null): void {
  stored(() => {
    if (next !== null) localStorage.setItem(tokenKey, next);
    // Another tab may have begun a newer session.
    else if (localStorage.getItem(tokenKey) === token) localStorage.removeItem(tokenKey);
  });
  token = next;
}

function stored<T>(use: () => T): T | null {
  try {
    return use();
  } catch {
    return null;
  }
}

/** They are kept for a page that is loaded while the member at its address is dead. */
export const keepOrigins = (all: readonly string[]): void => void stored(() => localStorage.setItem(originsKey, all.join(" ")));

export const origins = (): readonly string[] => [
  ...new Set([
    location.origin,
    ...(state.session?.origins ?? stored(() => localStorage.getItem(originsKey)?.match(/\S+/g)) ?? []),
  ]),
];

export const isAtHome = (): boolean => origin === location.origin;

export function turnToNextMember(): void {
  const all = origins();
  origin = all[(all.indexOf(origin) + 1) % all.length]!;
}

export function endSession(why: string): void {
  keepToken(null);
  update({ session: null, live: null, past: null, notice: null, signedOut: why });
}

interface Asking {
  readonly method?: string;
  /** Bytes are sent as they are, all else as JSON. */
  readonly body?: unknown;
  /** Refuse unless the row still has this version. */
  readonly ifVersion?: number;
  readonly signal?: AbortSignal;
  /** Without the token, so that a refusal does not end the session. */
  readonly anonymous?: boolean;
}

/** Rejects with what {@link problemOf} reads. */
export async function request(
  path: string,
  { method = "GET", body, ifVersion, signal, anonymous = false }: Asking,
): Promise<Response> {
  const used = anonymous ? null : token;
  // A member would record the refusal in the log, where it looks like an attempt to get in.
  if (state.session !== null && path.startsWith("/v1/") && !may(path, method)) throw refusal(notAllowed);
  const isBytes = body instanceof Uint8Array;
  const response = await fetch(origin + path, {
    method,
    headers: {
      ...(used !== null && { authorization: `Bearer ${used}` }),
      ...(body !== undefined && { "content-type": isBytes ? "application/octet-stream" : "application/json" }),
      ...(ifVersion !== undefined && { "if-match": `"${ifVersion}"` }),
    },
    body: encodeBody(body),
    signal: signal ?? AbortSignal.timeout(answerMs),
    cache: "no-store",
  });
  if (response.ok) return response;
  const unread = { reason: "unknown", message: `the member answered with status ${response.status}`, hint: "" };
  const problem: Problem = { ...unread, ...((await response.json().catch(() => null)) as Problem | null) };
  if (response.status === 401 && used !== null && used === token) endSession("Your session has ended.");
  throw refusal(problem);
}

function encodeBody(body: unknown): BodyInit | null {
  if (body === undefined) return null;
  return body instanceof Uint8Array ? (body as BodyInit) : JSON.stringify(body);
}

const notAllowed = { reason: "forbidden", message: "this is not open to you", hint: "ask an operator of the cluster" };
export const refusal = (problem: Problem): Error => Object.assign(new Error(problem.message), { problem });

/** For what the page itself refuses. {@link problemOf} reads it. */
export const failure = (message: string, hint: string): Error => refusal({ reason: "invalid", message, hint });

export const call = async <T>(path: string, asking: Asking = {}): Promise<T> => (await (await request(path, asking)).json()) as T;

/** For signing in, before a stream has found a member that answers. */
export async function callAny<T>(path: string, asking: Asking = {}): Promise<T> {
  for (let left = origins().length; ;) {
    try {
      // A code works once, so its answer is waited for.
      return await call<T>(path, asking.method === undefined ? { ...asking, signal: AbortSignal.timeout(silenceMs) } : asking);
    } catch (error) {
      if (!["unreachable", "not_ready", "no_leader", "deadline"].includes(problemOf(error).reason)) throw error;
      turnToNextMember();
      if (--left === 0) throw error;
    }
  }
}

export const problemOf = (error: unknown): Problem =>
  (error as { problem?: Problem }).problem ?? {
    reason: "unreachable",
    message: "the member did not answer",
    hint: "see which members run: aether cluster status",
  };

export const openSocket = (path: string): WebSocket =>
  new WebSocket(origin.replace("http", "ws") + path, [socketProtocol, `bearer.${token}`]);
