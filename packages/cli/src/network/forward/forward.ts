/** `aether forward`: listens on loopback, and opens one stream for each connection. */
import { once } from "node:events";
import { createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { breakConnection, carryConnection, connectionOptions } from "@aether/node/internal/agent/workloads/streams/connection";
import { channels } from "@aether/node/internal/agent/workloads/streams/stream-end";
import { typedArgument, type Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { parseMappings, type PortMapping } from "./ports.ts";
import { ForwardTarget, isDenied } from "./target.ts";

const host = "127.0.0.1";
/** A pool meets each fault many times, so a line is not repeated for so long. */
const quietMs = 10_000;

export const run: Run = async (call, shell) => {
  const mappings = parseMappings(call.texts("port"));
  const note = withoutRepeats(shell);
  const target = new ForwardTarget(call, shell, note);
  const checked = await Promise.all(mappings.map(async (mapping) => ({ ...mapping, ...(await target.check(mapping.remote)) })));
  const servers: Server[] = [];
  const sockets = new Set<Socket>();
  const fatal = Promise.withResolvers<unknown>();
  const accept = (socket: Socket, remote: PortMapping["remote"]): void => {
    sockets.add(socket.on("error", () => undefined).once("close", () => sockets.delete(socket)));
    forwardConnection(socket, target, remote).catch((error: unknown) => {
      breakConnection(socket);
      if (error instanceof Failure && !isDenied(error)) note(`a connection has failed: ${error.message}\nhint: ${error.hint}\n`);
      else fatal.resolve(error);
    });
  };
  try {
    const listeners = [];
    for (const { local, remote, port, instance } of checked) {
      const server = createServer(connectionOptions, (socket) => accept(socket, remote));
      servers.push(server);
      const localPort = await listen(server, local ?? port.number, remote);
      server.on("error", ({ message }) => note(`cannot accept a connection: ${message}\n`));
      listeners.push({
        address: `${host}:${localPort}`,
        localPort,
        port: port.name,
        instance: instance.name,
        node: instance.node,
      });
    }
    const lines = listeners.map(
      ({ address, port, instance, node }) => `${address} leads to port ${port} of ${instance} on ${node}`,
    );
    printResult(call, shell, { listeners }, lines.join("\n"));
    shell.err(`forwarding to ${typedArgument(call, "workload")} until Ctrl-C\n`);
    const interrupted = Promise.race(["SIGINT", "SIGTERM", "SIGHUP"].map((signal) => once(process, signal)));
    await Promise.race([interrupted, fatal.promise.then((error) => Promise.reject(error))]);
  } finally {
    for (const server of servers) server.close();
    for (const socket of sockets) breakConnection(socket);
  }
  return process.exit(exit.interrupted);
};

async function listen(server: Server, port: number, remote: PortMapping["remote"]): Promise<number> {
  await once(server.listen(port, host), "listening").catch(({ code, message }: NodeJS.ErrnoException) => {
    const why = { EADDRINUSE: "it is in use", EACCES: "that needs root" }[code ?? ""] ?? message;
    throw new Failure(
      exit.failed,
      `cannot listen on ${host}:${port}: ${why}`,
      `write LOCAL:${remote}, or 0:${remote} for a free port`,
    );
  });
  return (server.address() as AddressInfo).port;
}

/** Rejects if the cluster or the instance has ended the connection. What the local program does to it is no failure. */
async function forwardConnection(socket: Socket, target: ForwardTarget, remote: PortMapping["remote"]): Promise<void> {
  const stream = await target.open(remote, () => !socket.destroyed);
  if (stream === null) return;
  const { end, stdout, exited } = stream;
  const abandoned = carryConnection(end, socket, stdout, channels.stdin).then(
    () => exited,
    () => end.abort(),
  );
  // After an orderly end the socket may still have bytes to write, and closes by itself.
  await Promise.race([exited, abandoned]);
}

function withoutRepeats(shell: Shell): (text: string) => void {
  const recent = new Set<string>();
  return (text) => {
    if (recent.has(text)) return;
    recent.add(text);
    setTimeout(() => recent.delete(text), quietMs).unref();
    shell.err(text);
  };
}
