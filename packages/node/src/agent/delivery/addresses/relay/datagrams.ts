/** UDP through the relay. A client's address keeps its instance while that is listed. */
import { createSocket, type Socket } from "node:dgram";
import { isIPv6 } from "node:net";
import type { HostPort } from "@aether/core/internal/kernel/address";
import type { Targets } from "./targets.ts";

const flowsMax = 4_096;
const idleMs = 30_000;

interface Flow {
  readonly socket: Socket;
  readonly instance: HostPort;
  readonly timer: NodeJS.Timeout;
}

export function relayDatagrams(server: Socket, targets: Targets, admits: (source: string) => boolean): void {
  const flows = new Map<string, Flow>();
  const end = (key: string): void => {
    clearTimeout(flows.get(key)?.timer);
    flows.get(key)?.socket.close();
    flows.delete(key);
  };
  const begin = (key: string, client: HostPort): Flow | undefined => {
    end(key);
    const instance = targets.pick();
    if (instance === undefined) return undefined;
    if (flows.size >= flowsMax) end(flows.keys().next().value ?? "");
    const socket = createSocket(isIPv6(instance.host) ? "udp6" : "udp4").on("error", () => undefined);
    if (instance.localAddress !== undefined) socket.bind(0, instance.localAddress);
    socket.on("message", (answer, { port }) => port === instance.port && server.send(answer, client.port, client.host));
    return flows.set(key, { socket, instance, timer: setTimeout(end, idleMs, key) }).get(key);
  };
  server.on("message", (bytes, { address: host, port }) => {
    if (!admits(host)) return;
    const key = `${host} ${port}`;
    const known = flows.get(key);
    const flow = known !== undefined && targets.has(known.instance) ? known : begin(key, { host, port });
    flow?.timer.refresh();
    flow?.socket.send(bytes, flow.instance.port, flow.instance.host);
  });
  server.on("close", () => [...flows.keys()].forEach(end));
}
