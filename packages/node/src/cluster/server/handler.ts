/** A handler serves one route that needs more than the world. `D` is what it needs of the daemon. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import type { Rejection } from "@aether/core/internal/kernel/command";
import { mayReadValues } from "@aether/core/internal/kernel/private-fields";
import type { Fields, Route, RouteGroup, RouteRequest } from "@aether/core/internal/kernel/route";
import type { Asked } from "../gateway/operations.ts";
import type { Call } from "./https-server.ts";
import type { LongAnswer } from "./lists.ts";
import { hideLongAnswer, sendLongAnswer } from "./long-answer.ts";

export interface RawRequest {
  readonly req: IncomingMessage;
  readonly res: ServerResponse;
  readonly call: Call;
}

export interface SocketRequest {
  readonly req: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
  readonly call: Call;
}

export type DecodedRequest<P extends Fields = Fields, Q extends Fields = Fields, B = unknown> = RouteRequest<P, Q, B> &
  Asked &
  RawRequest;

export interface WriteHeaders {
  readonly "idempotency-key"?: string;
  readonly "if-match"?: string;
}

export const askedOf = ({ caller }: Call, headers: WriteHeaders): Asked => ({
  caller,
  requestKey: headers["idempotency-key"] ?? null,
  ifMatch: headers["if-match"] ?? null,
});

type Outcome<A> = A | Rejection | Promise<A | Rejection>;

export interface Handler<D> {
  readonly route: Route;
  /** Which of the three kinds of request `serve` takes. */
  readonly kind: "decoded" | "raw" | "websocket";
  /** Gives the answer, a refusal, or nothing when it has answered by itself. */
  readonly serve: (parts: D, request: never) => unknown;
}

/** The request is decoded, and the answer encoded, by the route's schemas. */
export const handle = <D, P extends Fields, Q extends Fields, B, A>(
  route: Route<P, Q, B, A>,
  serve: (parts: D, request: DecodedRequest<P, Q, B>) => Outcome<NoInfer<A>>,
): Handler<D> => ({ route, kind: "decoded", serve });

/** For an answer that may be long: it is written as the client reads. */
export const handleLong = <D, P extends Fields, Q extends Fields, B>(
  route: Route<P, Q, B>,
  serve: (parts: D, request: DecodedRequest<P, Q, B>) => Outcome<LongAnswer>,
): Handler<D> =>
  handle(route, async (parts, request) => {
    const answer = await serve(parts, request);
    if ("rejected" in answer) return answer;
    return sendLongAnswer(request.res, mayReadValues(request.caller) ? answer : hideLongAnswer(route.success, answer));
  });

/** `serve` writes the response, or returns a refusal. */
export const handleRaw = <D>(route: Route, serve: (parts: D, request: RawRequest) => Outcome<void>): Handler<D> => ({
  route,
  kind: "raw",
  serve,
});

/** `serve` completes the websocket handshake, or returns a refusal. */
export const handleSocket = <D>(route: Route, serve: (parts: D, request: SocketRequest) => Outcome<void>): Handler<D> => ({
  route,
  kind: "websocket",
  serve,
});

export const isRefusal = (outcome: unknown): outcome is Rejection =>
  typeof outcome === "object" && outcome !== null && "rejected" in outcome;

/** Gives handlers their parts out of a larger whole, at each request. Where `pick` refuses, that is the answer. */
export const provide = <W, D>(handlers: readonly Handler<D>[], pick: (whole: W) => NoInfer<D> | Rejection): Handler<W>[] =>
  handlers.map((handler) => ({
    ...handler,
    serve: (whole, request) => {
      const parts = pick(whole);
      return isRefusal(parts) ? parts : handler.serve(parts, request);
    },
  }));

/** Each route needs exactly one handler, of its kind. Returns a line for each fault. */
export function handlerFaults(groups: readonly RouteGroup[], handlers: readonly Handler<never>[]): string[] {
  const routes = groups.flatMap((group) => Object.values(group.routes));
  return [...new Set([...routes, ...handlers.map(({ route }) => route)])].flatMap((route) => {
    const name = `${route.method} ${route.path}`;
    if (!routes.includes(route)) return [`${name} has a handler, but no registered noun lists it`];
    const kinds = handlers
      .filter((handler) => handler.route === route)
      .map(({ kind }) => kind)
      .join(", ");
    return kinds === kindOf(route) ? [] : [`${name} needs one ${kindOf(route)} handler, and has ${kinds || "none"}`];
  });
}

function kindOf({ raw }: Route): Handler<never>["kind"] {
  if (raw === undefined) return "decoded";
  return raw === "websocket" ? raw : "raw";
}
