/** Handlers of the streams to workloads. */
import * as Result from "effect/Result";
import * as Schema from "effect/Schema";
import {
  AccessRequest,
  accessRoutes,
  BackupRequest,
  ConsoleRequest,
  ForwardRequest,
  LogSearchRequest,
  LogsRequest,
  type StreamRequest,
} from "@aether/core/internal/workloads/exec/routes";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { formatIssues } from "@aether/core/internal/kernel/define";
import { pathPattern, type Route } from "@aether/core/internal/kernel/route";
import { WebSocketServer, type WebSocket } from "ws";
import { endWithFault, firstFrame, hopOptions, keepAlive } from "../../agent/workloads/streams/hop.ts";
import type { StreamService } from "./service.ts";
import { splice } from "./splice.ts";
import { handleSocket, type Handler, type SocketRequest } from "../../cluster/server/handler.ts";
import { TenantShares } from "../../base/http/tenant-shares.ts";

const streamsMax = 512;
const requestMs = 10_000;
const full = reject("too_many", `this member has ${streamsMax} open streams`, "close some, or ask another member");

const nameIn = ({ call }: SocketRequest): string => pathPattern(call.route.path).exec(call.url.pathname)?.[1] ?? "";

export function accessHandlers(): Handler<StreamService>[] {
  const server = new WebSocketServer({ ...hopOptions, noServer: true });
  const grantStreams = new TenantShares("streams", { each: 128, all: streamsMax - 128 });
  /** Null when the handshake fails, which ws has then answered. It calls back at once or never. */
  const accept = ({ req, socket, head }: SocketRequest): WebSocket | null => {
    let accepted: WebSocket | null = null;
    server.handleUpgrade(req, socket, head, (ws) => (accepted = keepAlive(ws)));
    return accepted;
  };
  const forClients = (route: Route, schema: Schema.Codec<StreamRequest, unknown>) =>
    handleSocket(route, async (streams: StreamService, request): Promise<Rejection | void> => {
      if (server.clients.size >= streamsMax) return full;
      const key = streams.grantKeyOf(request.call.caller);
      const overShare = key === undefined ? null : grantStreams.takeUntilClose(key, request.socket);
      if (overShare !== null) return overShare;
      const ws = accept(request);
      if (ws === null) return;
      const first = Schema.decodeUnknownResult(schema)(await firstFrame(ws, requestMs));
      const refusal = Result.isSuccess(first)
        ? await streams.serve({ ws, by: request.call.caller.name, address: request.call.address }, nameIn(request), first.success)
        : reject("invalid", `the request is invalid: ${formatIssues(first.failure.issue).join("; ")}`);
      if (refusal !== null) endWithFault(ws, refusal);
    });
  return [
    forClients(accessRoutes.routes.logs, Schema.Union([LogsRequest, LogSearchRequest])),
    forClients(accessRoutes.routes.exec, Schema.Union([...AccessRequest.members, ConsoleRequest, BackupRequest, ForwardRequest])),
    handleSocket(accessRoutes.routes.relay, async (streams, request): Promise<Rejection | void> => {
      if (server.clients.size >= streamsMax) return full;
      const agent = await streams.reachOwn(nameIn(request));
      if (agent === null) return reject("not_found", "this member does not reach that agent");
      const ws = accept(request);
      if (ws === null) agent.close();
      else await splice(ws, agent);
    }),
  ];
}
