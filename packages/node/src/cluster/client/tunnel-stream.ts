/** A websocket as a stream of bytes: one connection of a browser, between a forwarding command and a member. */
import type { Duplex } from "node:stream";
import { createWebSocketStream, type WebSocket } from "ws";

/** Below what either end takes in one message. */
const messageBytesMax = 64 * 1024;

export function tunnelStream(ws: WebSocket): Duplex {
  const stream = createWebSocketStream(ws);
  const write = (chunk: Buffer, done: (error?: Error) => void): void => {
    if (chunk.length <= messageBytesMax) return ws.send(chunk, done);
    ws.send(chunk.subarray(0, messageBytesMax), (error) => (error ? done(error) : write(chunk.subarray(messageBytesMax), done)));
  };
  // oxlint-disable-next-line no-underscore-dangle -- Node's name
  stream._write = (chunk: Buffer, _encoding, done) => write(chunk, done);
  // A websocket cannot be half closed.
  return stream.on("error", () => stream.destroy()).once("end", () => stream.destroy());
}
