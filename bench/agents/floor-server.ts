/** Nothing but `ws` over mutual TLS 1.3. Its parent sends the TLS options, and gets the port. It answers text messages, unread. */
import { createServer, type ServerOptions } from "node:https";
import type { AddressInfo } from "node:net";
import { WebSocketServer } from "ws";

process.once("disconnect", () => process.exit());
process.once("message", (tls: ServerOptions) => {
  const server = createServer(tls);
  new WebSocketServer({ server, perMessageDeflate: false, clientTracking: false }).on("connection", (websocket) => {
    websocket.on("message", (_data, isBinary) => isBinary || websocket.send('{"t":"confirmed","n":1,"lease":true}'));
    websocket.on("error", () => websocket.terminate());
  });
  server.listen(0, "127.0.0.1", () => process.send?.((server.address() as AddressInfo).port));
});
