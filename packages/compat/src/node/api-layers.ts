/** Today's handlers as the layers of `HttpApi` that they were up to 0.2.0. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { toIncomingMessage, toServerResponse } from "@effect/platform-node/NodeHttpServerRequest";
import { AetherApi } from "../core/api/api.ts";
import type { problemOf } from "@aether/core/internal/api/problem";
import { allRoutes, routeGroups } from "@aether/core/internal/api/routes";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import * as Effect from "effect/Effect";
import type { HttpServerRequest } from "effect/http/HttpServerRequest";
import * as HttpServerResponse from "effect/http/HttpServerResponse";
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder";
import * as Layer from "effect/Layer";
import type { BackupDeps } from "@aether/node/internal/cluster/backup/operations";
import type { Aetherd } from "@aether/node/internal/daemon/aetherd-process";
import { daemonHandlers } from "@aether/node/internal/daemon/handlers";
import { notRunning } from "@aether/node/internal/daemon/not-running";
import type { ClusterCa } from "@aether/node/internal/base/pki/cluster-ca";
import { answer, requestFaults, type Decoded } from "@aether/node/internal/cluster/server/api-server";
import { backupHandlers } from "@aether/node/internal/cluster/server/backup-handlers";
import { declaredHandlers } from "@aether/node/internal/cluster/server/declared-handlers";
import {
  askedOf as askedOfCall,
  handle,
  provide,
  type Handler,
  type WriteHeaders,
} from "@aether/node/internal/cluster/server/handler";
import type { Call } from "@aether/node/internal/cluster/server/https-server";
import type { LongAnswer } from "@aether/node/internal/cluster/server/lists";
import { sendLongAnswer } from "@aether/node/internal/cluster/server/long-answer";
import { machineLoginHandler, operatorHandlers } from "@aether/node/internal/identity/operator/handlers";
import { scopeReachHandler } from "@aether/node/internal/sources/plan-handlers";
import { openRouter } from "@aether/node/internal/cluster/server/router";

type OlderCall = Omit<Call, "route" | "door"> & { readonly door: Omit<Call["door"], "path"> & { readonly path: string } };
export type CallOf = (request: HttpServerRequest) => OlderCall;
/** Runs `work` on the member that takes part, or says that there is none. */
export type Running = <A extends object>(
  work: (o: BackupDeps) => Promise<A | Rejection>,
) => Effect.Effect<A, ReturnType<typeof problemOf>>;

function withRoute(call: OlderCall): Call {
  const route = allRoutes.find(({ method, path }) => method === call.door.method && path === call.door.path);
  return { ...call, route: route ?? call.door } as Call;
}

export const askedOf = (call: OlderCall, headers: WriteHeaders) => askedOfCall(call as Call, headers);

/** `callOf` is absent for groups whose handlers do not ask who calls. */
function serve<D>(handler: Handler<D>, parts: D, decoded: Decoded, index: () => number | undefined, callOf?: CallOf) {
  const { request } = decoded;
  const call = { ...callOf?.(request), route: handler.route } as Call;
  const raw = { req: toIncomingMessage(request) as IncomingMessage, res: toServerResponse(request) as ServerResponse, call };
  return answer({ ...handler, serve: (_, asked) => handler.serve(parts, asked) }, decoded, raw, index);
}

function layerOf<D>(name: string, all: readonly Handler<D>[], respond: (handler: Handler<D>, decoded: Decoded) => unknown) {
  const routes = routeGroups.find((group) => group.name === name)?.routes;
  const endpoints = Object.keys(AetherApi.groups[name]?.endpoints ?? {}).map((key) => {
    const handler = all.find(({ route }) => route === routes?.[key]);
    if (handler === undefined) throw new Error(`${name}.${key} has no handler`);
    return [key, (decoded: Decoded) => respond(handler, decoded)];
  });
  return HttpApiBuilder.group(AetherApi, name, (group) => group.handleAll(Object.fromEntries(endpoints) as never) as never);
}

const runningLayer = (name: string, own: readonly Handler<BackupDeps>[], running: Running, callOf?: CallOf) =>
  layerOf<BackupDeps>(name, [...declaredHandlers(allRoutes), ...own], (handler, decoded) =>
    Effect.flatten(running((o) => Effect.runPromiseExit(serve(handler, o, decoded, () => o.store.applied, callOf)))),
  );

const handlersOf = (d: Aetherd): Handler<unknown>[] => provide(daemonHandlers(), () => d);
const appliedOf = ({ phase }: Aetherd) => (phase.p === "running" ? phase.services.operations.store.applied : undefined);

/** The route needs the node's configuration, which callers of `operatorsGroup` do not pass. */
const noMachineLogin: Handler<BackupDeps> = handle(machineLoginHandler.route, async () =>
  reject("conflict", "this server certifies no logins to machines", "ask a member of the cluster"),
);

export const backupsGroup = (running: Running, callOf: CallOf) => runningLayer("backups", backupHandlers(), running, callOf);
export const instancesGroup = (running: Running) => runningLayer("instances", [], running);
export const memberGroup = (d: Aetherd, running: Running) => runningLayer("member", handlersOf(d), running);
export const upgradesGroup = (d: Aetherd, running: Running) => runningLayer("upgrades", handlersOf(d), running);
export const operatorsGroup = (authority: () => Promise<ClusterCa>, running: Running, callOf: CallOf) =>
  runningLayer(
    "operators",
    [...provide(operatorHandlers, (o: BackupDeps) => ({ ...o, authority })), noMachineLogin, scopeReachHandler],
    running,
    callOf,
  );

export function apiLayers(d: Aetherd, callOf: CallOf) {
  const all = daemonHandlers();
  const index = () => appliedOf(d);
  const layers = Object.keys(AetherApi.groups).map((name) =>
    layerOf(name, all, (handler, decoded) => serve(handler, d, decoded, index, callOf)),
  );
  return Layer.mergeAll(Layer.empty, ...layers).pipe(Layer.provide(requestFaults(index)));
}

export const streamed = (
  running: Running,
  request: HttpServerRequest,
  work: (o: BackupDeps) => Promise<LongAnswer | Rejection>,
) =>
  running(async (o) => {
    const long = await work(o);
    return "rejected" in long ? long : sendLongAnswer(toServerResponse(request) as ServerResponse, long).then(() => ({}));
  }).pipe(Effect.as(HttpServerResponse.empty()));

export async function makeApiServer(d: Aetherd) {
  const router = await openRouter({
    groups: routeGroups,
    handlers: handlersOf(d),
    applied: () => appliedOf(d) ?? notRunning(d),
    onError: ({ method, path }, error) => d.log.warn("request-failed", { route: `${method} ${path}`, why: String(error) }),
  });
  return {
    handle: (req: IncomingMessage, res: ServerResponse, call: OlderCall): void => router.onRequest(req, res, withRoute(call)),
    close: () => router.close(),
  };
}
