/** Tests whether a port can be bound, and explains why not. */
import { createServer, type ListenOptions } from "node:net";
import { addressText } from "@aether/core/internal/kernel/address";

const causes: Readonly<Record<string, string>> = {
  EADDRINUSE: "another program has that port",
  EACCES: "the agent's user may not; choose a port from 1024 on",
  EADDRNOTAVAIL: "the node does not have that address",
};

export const listenFault = (host: string, port: number, { code = "", message }: NodeJS.ErrnoException): string =>
  `cannot listen on ${addressText({ host, port })}: ${causes[code] ?? message}`;

/** An entrance with `ipv6` has a second socket for each port, which takes only IPv6. */
export const ipv6Socket = { host: "::", ipv6Only: true } as const;

/** A host without IPv6 is no fault. */
export const ipv6Faults = (port: number, error: NodeJS.ErrnoException): readonly string[] =>
  error.code === "EADDRINUSE" ? [listenFault(ipv6Socket.host, port, error)] : [];

/** The error that listening there would give, or null. */
export function tryListening(options: ListenOptions): Promise<NodeJS.ErrnoException | null> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once("error", resolve);
    server.listen(options, () => server.close(() => resolve(null)));
  });
}

/** Why nothing could listen there, or null. */
export async function obstacleAt(host: string, port: number): Promise<string | null> {
  const error = await tryListening({ host, port });
  return error && listenFault(host, port, error);
}
