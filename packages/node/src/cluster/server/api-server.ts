/**
 * Serves the API's routes through Effect's HttpApi, which decodes the request, calls the route's handler, and encodes the answer. Raw
 * routes, whose handlers work on the request and response themselves, do not come here. The HTTPS server has authorised each request before,
 * and passes the result as its `Call`.
 *
 * A route is built at its first request. Most members are asked for few routes, and all of them together take many megabytes.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer";
import { buildHttpApi, RequestFaults } from "@aether/core/internal/api/http-api";
import { foldRest } from "@aether/core/internal/api/paths";
import { problemOf, type ProblemBody } from "@aether/core/internal/api/problem";
import { hideAnswer } from "@aether/core/internal/api/viewer-filter";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { formatIssues } from "@aether/core/internal/kernel/define";
import { mayReadValues } from "@aether/core/internal/kernel/private-fields";
import { bodyBytesMax, type RouteGroup, type RoutePolicy } from "@aether/core/internal/kernel/route";
import * as Effect from "effect/Effect";
import * as Exit from "effect/Exit";
import * as HttpRouter from "effect/http/HttpRouter";
import * as HttpServer from "effect/http/HttpServer";
import type { HttpServerRequest } from "effect/http/HttpServerRequest";
import * as HttpServerResponse from "effect/http/HttpServerResponse";
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder";
import type { HttpApiSchemaError } from "effect/http-api/HttpApiError";
import * as HttpApiMiddleware from "effect/http-api/HttpApiMiddleware";
import * as HttpApiSchema from "effect/http-api/HttpApiSchema";
import * as Layer from "effect/Layer";
import * as Scope from "effect/Scope";
import { sendProblem } from "../../base/http/problem.ts";
import { askedOf, isRefusal, type DecodedRequest, type Handler, type RawRequest, type WriteHeaders } from "./handler.ts";
import type { Call } from "./https-server.ts";

export interface ApiServer {
  handle(req: IncomingMessage, res: ServerResponse, call: Call): Promise<void>;
  close(): Promise<void>;
}

/** A refused body of up to this size is still read to its end. See `refuseBody`. */
const drainedBytesMax = 16 * 1024 * 1024;

/** As long as a request's head may be. The router's own limit of 100 is below a key's, and it refuses without saying why. */
const maxParamLength = 16 * 1024;

type Listener = (request: RawRequest) => void;
type NodeListener = (req: IncomingMessage, res: ServerResponse) => void;
/** Gives the member's applied index, which problem documents carry. */
type Applied = () => number | undefined;

/** What HttpApi has decoded. A part for which the route has no schema is missing. */
export interface Decoded extends Partial<Pick<DecodedRequest, "params" | "query" | "payload">> {
  readonly request: HttpServerRequest;
  readonly headers?: WriteHeaders;
}

export async function openApiServer(
  groups: readonly RouteGroup[],
  handlers: ReadonlyMap<RoutePolicy, Handler<void>>,
  index: Applied,
): Promise<ApiServer> {
  const scope = Scope.makeUnsafe();
  const listeners = new Map<RoutePolicy, Promise<Listener>>();
  return {
    handle: async (req, res, call) => {
      const handler = handlers.get(call.route);
      if (handler === undefined) throw new Error(`${call.route.path} has no handler`);
      const fault = bodyFault(req, handler.route.bodyBytesMax ?? bodyBytesMax);
      if (fault !== null) return refuseBody(req, res, fault);
      const opening = listeners.getOrInsertComputed(call.route, () => openRoute(groups, handler, index, scope));
      const listener = await opening;
      // A caller that has gone meanwhile is not served: HttpApi would miss the end of its connection.
      if (!res.destroyed) listener({ req, res, call });
    },
    close: () => Effect.runPromise(Scope.close(scope, Exit.void)),
  };
}

/** Builds an HttpApi that has only the handler's route, so a request can reach no other route than the one that admitted it. */
export async function openRoute(
  groups: readonly RouteGroup[],
  handler: Handler<void>,
  index: Applied,
  scope: Scope.Scope,
): Promise<Listener> {
  // This map brings the `Call` through HttpApi to the handler.
  const admitted = new WeakMap<object, RawRequest>();
  const serve = (decoded: Decoded) => {
    const raw = admitted.get(decoded.request.source);
    if (raw === undefined) throw new Error("a request reached a route that did not admit it");
    return answer(handler, decoded, raw, index);
  };
  const api = buildHttpApi(groups, (route) => route === handler.route);
  const layers = Object.values(api.groups).map(({ identifier, endpoints }) => {
    const all = Object.fromEntries(Object.keys(endpoints).map((key) => [key, serve]));
    return HttpApiBuilder.group(api, identifier, (group) => group.handleAll(all as never) as never);
  });
  const served = HttpApiBuilder.layer(api).pipe(
    Layer.provide(Layer.mergeAll(Layer.empty, ...layers)),
    Layer.provide(requestFaults(index)),
    Layer.provide(HttpServer.layerServices),
  );
  const make = Effect.gen(function* () {
    const app = yield* HttpRouter.toHttpEffect(served).pipe(Effect.provideService(HttpRouter.RouterConfig, { maxParamLength }));
    return yield* NodeHttpServer.makeHandler(app, { scope });
  });
  // The router's type forgets that all its handlers' needs were provided above.
  const listener = await Effect.runPromise(Scope.provide(make as Effect.Effect<NodeListener, never, Scope.Scope>, scope));
  return (raw) => {
    const { req, res, call } = raw;
    admitted.set(req, raw);
    // HttpApi's router would end the path at a semicolon.
    req.url = foldRest(call.url.pathname, call.route).replaceAll(";", "%3B") + call.url.search;
    listener(req, res);
  };
}

export const answer = ({ route, serve }: Handler<void>, decoded: Decoded, raw: RawRequest, index: Applied) =>
  Effect.gen(function* () {
    const { params = {}, query = {}, headers = {}, payload } = decoded;
    const text = route.payload === undefined ? "" : yield* Effect.orDie(decoded.request.text);
    const request: DecodedRequest = { ...raw, ...askedOf(raw.call, headers), params, query, payload, text };
    const body = yield* Effect.promise(async () => raw.call.validate?.(request) ?? serve(undefined, request as never));
    if (isRefusal(body)) return yield* Effect.fail(problemOf(body, index()));
    // HttpApi leaves a response alone that has been ended.
    if (body === undefined) return HttpServerResponse.empty();
    const shown = mayReadValues(raw.call.caller) ? body : hideAnswer(route.success, body);
    if (route.etag !== true) return shown;
    return HttpApiSchema.withHeaders({ body: shown, headers: { etag: `"${(body as { version: number }).version}"` } });
  });

const partNames = { Params: "path", Headers: "headers", Query: "query", Payload: "body", Body: null, ResponseHeaders: null };

/** A request that does not decode is told, in words, every field that is wrong. */
export const requestFaults = (index: Applied) =>
  HttpApiMiddleware.layerSchemaErrorTransform(
    RequestFaults,
    (error): Effect.Effect<never, HttpApiSchemaError | (ProblemBody & { readonly reason: "invalid" })> => {
      const part = partNames[error.kind];
      if (part === null) return Effect.fail(error);
      const message = `the request's ${part}: ${formatIssues(error.cause.issue).join("; ")}`;
      return Effect.fail({ ...problemOf(reject("invalid", message, "see /openapi.json"), index()), reason: "invalid" as const });
    },
  );

/**
 * A client that is still writing when its connection closes sees the broken connection and not the answer. So what is
 * not absurdly large is read to its end, and thrown away, before the refusal; the server's request timeout bounds it.
 */
function refuseBody(req: IncomingMessage, res: ServerResponse, fault: Rejection): void {
  const send = (): void => sendProblem(res, fault, undefined, { connection: "close" });
  if (!(Number(req.headers["content-length"] ?? Number.NaN) <= drainedBytesMax)) return send();
  req.once("end", send);
  req.resume();
}

/** Why the body is refused, or null. A body must announce its size, so that one which is too large is refused before it is held in memory. */
function bodyFault(req: IncomingMessage, bytesMax: number): Rejection | null {
  if (req.headers["transfer-encoding"] !== undefined) {
    return reject("invalid", "the body came without its size", "send content-length instead of transfer-encoding: chunked");
  }
  const bytes = Number(req.headers["content-length"] ?? 0);
  const type = req.headers["content-type"] ?? "application/json";
  if (bytes > 0 && !/^application\/json\b/i.test(type)) {
    return reject("invalid", `a body of type ${type.slice(0, 80)}`, "send JSON, with content-type: application/json");
  }
  if (bytes <= bytesMax) return null;
  const hint = bytesMax === bodyBytesMax ? "a setting's value is at most 64 KiB of JSON" : "see /openapi.json";
  return reject("too_large", `a body of ${bytes} bytes; at most ${bytesMax} are taken`, hint);
}
