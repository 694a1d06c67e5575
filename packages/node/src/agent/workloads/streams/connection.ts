/** Joins a TCP connection to a stream. The command line and the agent each do that at their end of a forward. */
import type { Socket } from "node:net";
import type { Readable } from "node:stream";
import { finished } from "node:stream/promises";
import type { StreamEnd } from "./stream-end.ts";

/** Each direction ends by itself. Keep-alives notice a peer that has vanished without a word, as a machine that is switched off. */
export const connectionOptions = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 60_000 };

/** Writes `incoming` to the socket, and sends what it reads on `channel`. Resolves when both have ended; rejects if the socket fails. */
export async function carryConnection(end: StreamEnd, socket: Socket, incoming: Readable, channel: number): Promise<void> {
  incoming.pipe(socket);
  // The usual iterator would destroy the socket at the end of its input, while the other direction goes on.
  await Promise.all([finished(socket), end.transmit(channel, socket.iterator({ destroyOnReturn: false }))]);
}

/** Ends a connection with a reset, so that its peer does not take a part of the data for all of it. */
export function breakConnection(socket: Socket): void {
  // libuv refuses a reset while it shuts the socket down. The peer then has been given all data.
  if (socket.destroyed || socket.connecting || socket.writableEnded) socket.destroy();
  else socket.resetAndDestroy();
}
