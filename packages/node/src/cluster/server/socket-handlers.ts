/** Handlers of the websockets: command streams and Raft traffic. */
import { feedRoutes } from "@aether/core/internal/api/log-routes";
import { peerRoutes } from "@aether/core/internal/api/peer-routes";
import type { StreamDeps } from "../gateway/stream-session.ts";
import { identityOf } from "../../base/pki/guard.ts";
import type { PeerTransport } from "../transport/peer-transport.ts";
import { handleSocket, type Handler } from "./handler.ts";
import { makeUpgrades } from "./upgrades.ts";

/** The streams end with the server's connections. */
export function streamHandlers(): Handler<StreamDeps>[] {
  const upgrades = makeUpgrades();
  return [
    handleSocket(feedRoutes.routes.stream, (d, { req, socket, head, call }) => upgrades.stream(req, socket, head, call, d)),
  ];
}

export const raftHandlers: readonly Handler<PeerTransport>[] = (["append", "control", "snapshot"] as const).map((channel) =>
  handleSocket(peerRoutes.routes[channel], (transport, { req, socket, head }) =>
    transport.upgrade(channel, req, socket, head, identityOf(req.socket)),
  ),
);
