/** The agent's end of a forwarded connection. The order names only a port, so the address is always the task's own. */
import { once } from "node:events";
import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import type { LocatedTask } from "../resources/health-check.ts";
import type { Task } from "../runtime/runtime.ts";
import { breakConnection, carryConnection, connectionOptions } from "./connection.ts";
import { channels, type StreamEnd } from "./stream-end.ts";

const connectMs = 10_000;

/** Resolves when both directions have ended. Rejects with a sentence for the client. */
export async function serveForward(end: StreamEnd, task: LocatedTask, name: string): Promise<void> {
  const { host, port } = addressOfPort(task, name);
  const { localAddress } = task;
  const socket = connect({ host, port, ...(localAddress !== undefined && { localAddress }), ...connectionOptions }).on(
    "error",
    () => undefined,
  );
  void end.closed.then(() => breakConnection(socket));
  const late = AbortSignal.timeout(connectMs);
  await once(socket, "connect", { signal: late }).catch(({ code }: NodeJS.ErrnoException) => {
    const where = `its port ${name} (${port} at ${host})`;
    if (code === "ECONNREFUSED") throw new Error(`nothing listens on ${where}`);
    throw new Error(`its node cannot reach ${where}: ${late.aborted ? `no answer in ${connectMs / 1_000} s` : code}`);
  });
  const incoming = end.receive(channels.stdin);
  end.send({ t: "opened" });
  await carryConnection(end, socket, incoming, channels.stdout).catch(({ code }: NodeJS.ErrnoException) => {
    throw new Error(`a connection to its port ${name} broke: ${code}`);
  });
  end.send({ t: "exit", code: 0 });
}

function addressOfPort({ template, host, ports, nic }: Task, name: string): { host: string; port: number } {
  const isDeclared = template.ports.some((declared) => declared.name === name && declared.protocol !== "udp");
  const port = isDeclared ? ports[name] : undefined;
  if (port === undefined) throw new Error(`the instance declares no TCP port ${name}`);
  // Node would take an empty host for the node itself.
  if (host === "") throw new Error("the machine has no address yet");
  // A bridged machine chooses its port numbers, and may choose its address.
  if (nic !== undefined && isOwnAddress(host)) throw new Error(`the machine's address ${host} is one of its node`);
  return { host, port };
}

const isOwnAddress = (host: string): boolean =>
  /^(?:0|127)\./.test(host) ||
  Object.values(networkInterfaces()).some((addresses) => addresses?.some(({ address }) => address === host));
