/** Keeps a websocket alive on a link so slow that pings wait behind data (docs/internals/cluster.md, "Slow links"). */
import { performance } from "node:perf_hooks";
import type { Duplex } from "node:stream";
import type { WebSocket } from "ws";

/**
 * Calls `heard` whenever bytes arrive on the socket below the open `ws`, whole message or not. While they arrive and no ping was
 * answered for `everyMs`, it tells the sender so with an unsolicited pong (RFC 6455, 5.5.3).
 */
export function acknowledgeBytes(ws: WebSocket, socket: Duplex, everyMs: number, heard: () => void): void {
  let pongAt = performance.now();
  ws.on("ping", () => {
    pongAt = performance.now();
  });
  socket.on("data", () => {
    if (ws.readyState !== ws.OPEN) return;
    heard();
    const now = performance.now();
    if (now - pongAt < everyMs) return;
    pongAt = now;
    ws.pong();
  });
}
