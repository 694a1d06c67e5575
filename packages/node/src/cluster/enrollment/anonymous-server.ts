/** An HTTPS server for a machine that has no cluster's certificate to ask for. Anybody may connect, so everything has a limit. */
import { constants } from "node:crypto";
import { createServer, type Server } from "node:https";
import type { Socket } from "node:net";
import type { OwnKey } from "../../base/pki/self-signed.ts";

const connectionsMax = 64;
const connectionsOfOneAddressMax = 8;
const connectionMs = 30_000;

/** `sockets` is kept up to date with the open connections. */
export function createAnonymousServer(own: OwnKey, sockets = new Set<Socket>()): Server {
  const server = createServer({
    key: own.key,
    cert: own.certificate,
    minVersion: "TLSv1.3",
    secureOptions: constants.SSL_OP_NO_TICKET,
    handshakeTimeout: 5_000,
    maxHeaderSize: 8 * 1024,
    headersTimeout: 5_000,
    requestTimeout: 15_000,
    keepAliveTimeout: 15_000,
    connectionsCheckingInterval: 1_000,
  });
  server.maxConnections = connectionsMax;
  server.on("connection", (socket: Socket) => admitSocket(socket, sockets));
  server.on("tlsClientError", (_error, socket) => socket.destroy());
  server.on("clientError", (_error, socket) => socket.destroy());
  return server;
}

function admitSocket(socket: Socket, sockets: Set<Socket>): void {
  const from = socket.remoteAddress ?? "";
  let same = 0;
  for (const other of sockets) if (other.remoteAddress === from) same += 1;
  if (same >= connectionsOfOneAddressMax) return void socket.destroy();
  sockets.add(socket);
  const late = setTimeout(() => socket.destroy(), connectionMs);
  socket.once("close", () => {
    clearTimeout(late);
    sockets.delete(socket);
  });
}
