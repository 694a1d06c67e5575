/** The replicators of two agents, joined by the leader's relay over real sockets. The node a is the primary, and b its replica. */
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import type { Holders } from "@aether/core/internal/storage/volume/order";
import type { Storage } from "@aether/core/internal/workloads/spec/storage";
import { WebSocket, WebSocketServer } from "ws";
import { emptyView } from "../../../agent/link/view.ts";
import { Replicator, type ReplicatorOptions } from "../../../agent/storage/replication/replicator.ts";
import { AgentStreams } from "../../../agent/workloads/streams/serve.ts";
import { relayCopy } from "../relay.ts";

export const id = "web.0.data";
const ignore = (): undefined => undefined;

export async function startPair(
  storage: Storage,
  optionsOf: (node: string) => Omit<ReplicatorOptions, "node" | "log" | "onChange" | "view">,
  furtherVolumes: Readonly<Record<string, Storage>> = {},
) {
  const volumes = Object.entries({ [id]: storage, ...furtherVolumes });
  /** What both nodes have in their views besides the volumes. */
  const things: Record<string, unknown> = {};
  const view = () => ({ ...emptyView, things });
  const replicator = (node: string) =>
    new Replicator({ ...optionsOf(node), node, view, onChange: ignore, log: { info: ignore, warn: ignore } });
  const a = replicator("a");
  const b = replicator("b");
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  const wire = { bytes: 0, breaksAt: Infinity, index: 0 };
  server.on("connection", (ws, { url }) => {
    const agent = url === "/a" ? a : b;
    ws.on("message", (data: Buffer) => (wire.bytes += data.length) > wire.breaksAt && ws.terminate());
    const streams = new AgentStreams({
      logFile: ignore,
      exec: () => Promise.reject(new Error("no command runs here")),
      copyVolume: (end, order) => agent.serve(end, order),
    });
    void streams.answer({ ticket: "" }, async () => ws);
  });
  await once(server, "listening");
  const reach = (node: string) => {
    const ws = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}/${node}`);
    return once(ws, "open").then(() => ws.on("error", ignore));
  };
  /** Resolves with the nodes' receipts. */
  const order = async (changes: Partial<Holders> = {}) => {
    const holders = { primary: "a", replica: "b", superseded: false, promoting: false, promoted: null, ...changes };
    const common = { wanted: "kept", index: ++wire.index, sizeBytes: 1, holders } as const;
    const orders = new Map(volumes.map(([volume, place]) => [volume, { ...place, ...common }]));
    for (const agent of [a, b]) agent.obey(orders);
    await Promise.all(volumes.flatMap(([volume]) => [a.idle(volume), b.idle(volume)]));
    return { a: a.states[`volume/${id}`], b: b.states[`volume/${id}`] };
  };
  const copy = (more = {}, signal = new AbortController().signal) =>
    relayCopy(reach, { volume: id, index: wire.index, from: "a", to: "b", maxPauseMs: 60_000, ...more }, signal);
  const close = async (): Promise<void> => {
    server.close();
    await Promise.all([a.close(), b.close()]);
  };
  return { order, copy, wire, close, things };
}
