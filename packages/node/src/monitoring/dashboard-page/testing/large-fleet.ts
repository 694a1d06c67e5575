/** Serves the real page with the stream of a fleet that is too large to start. Its frames have the types of a member's. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { linkOf, sessionPath, type SignInAnswer } from "@aether/core/internal/identity/dashboard-login/protocol";
import { withStatus } from "@aether/core/internal/monitoring/health/wording";
import type { NodeHealth, NodeLine, OverviewFrame } from "@aether/core/internal/monitoring/overview/shapes";
import type { LogsRequest } from "@aether/core/internal/workloads/exec/routes";
import { WebSocketServer, type WebSocket } from "ws";
import { listRoutes } from "../../dashboard/session-routes.ts";
import { pageFiles } from "../files.ts";
import { answersOfLargeFleet } from "./large-work.ts";

export interface LargeFleet {
  readonly link: string;
  /** One frame, in which these nodes get this health. */
  readonly change: (numbers: readonly number[], health: (number: number) => NodeHealth) => void;
  readonly stop: () => void;
}

/** box1, box2 … in four pools, three zones, and racks of 40. */
const lineOf = (number: number, health: NodeHealth): NodeLine => [
  `box${number}`,
  ["batch", "web", "web", "storage", "batch", "edge"][Math.floor((number - 1) / 40) % 6]!,
  `zone-${1 + (Math.floor((number - 1) / 40) % 3)}`,
  `r${Math.ceil(number / 40)}`,
  health,
];

export async function serveLargeFleet(size: number): Promise<LargeFleet> {
  const files = await pageFiles();
  const readers = new Set<ServerResponse>();
  const answers = answersOfLargeFleet(size);
  const nodes = Array.from({ length: size }, (_, at) => lineOf(at + 1, "ok"));
  const session: SignInAnswer = {
    token: "t",
    name: "admin",
    role: "viewer",
    tenant: null,
    routes: listRoutes({ name: "admin", role: "viewer" }),
    expires: Date.now() + 3_600_000,
    cluster: "large",
    origins: [],
  };
  let index = 1;
  const line = (frame: OverviewFrame): string => `${JSON.stringify(frame)}\n`;
  const server = createServer(({ url = "" }, response) => {
    const file = files.get(url);
    if (file !== undefined) return void response.setHeader("content-type", file.type).end(file.body);
    if (url === sessionPath) return void response.end(JSON.stringify(session));
    const answer = answers.get(url.split("?")[0]!);
    if (answer !== undefined) return void response.end(answer);
    if (!url.startsWith(apiPaths.overview.stream)) return void response.writeHead(404).end();
    readers.add(response.on("close", () => readers.delete(response)));
    const cluster = { name: "large", provider: "local", size: 1, featureLevel: 9 };
    const status = { member: "box1", leader: "box1", term: 1, stale: false };
    const quorum = { voters: 1, needed: 1, answering: 1, holds: true };
    const alerts = { critical: 0, warning: 0, silenced: 0 };
    const verdict = withStatus({ index, cluster: "large", member: "box1", leader: "box1", quorum, reasons: [], alerts });
    const rest = { members: [], operations: [], operationsOmitted: 0, verdict, entries: [] };
    response.write(line({ t: "overview", index, now: Date.now(), cluster, status, nodes, ...rest }));
  });
  const sockets = new WebSocketServer({ server }).on("connection", serveLog);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const change: LargeFleet["change"] = (numbers, health) => {
    const changed = numbers.map((number) => (nodes[number - 1] = lineOf(number, health(number))));
    const events = changed
      .slice(0, 10)
      .map(([id, , , , now]) => ({ type: now === "ok" ? "AgentReturned" : "AgentSuspected", v: 1, id }));
    const entries =
      events.length === 0 ? [] : [{ index: ++index, at: Date.now(), actor: "member:box1", cause: "", events, omitted: 0 }];
    const nouns = changed.length === 0 ? [] : ["agent"];
    for (const reader of readers) reader.write(line({ t: "changes", index, now: Date.now(), nodes: changed, entries, nouns }));
  };
  const heartbeat = setInterval(() => change([], () => "ok"), 2_000);
  return {
    link: linkOf(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, "any"),
    change,
    stop() {
      clearInterval(heartbeat);
      for (const socket of sockets.clients) socket.terminate();
      server.close().closeAllConnections();
    },
  };
}

/** Each instance writes a line a second. */
function serveLog(socket: WebSocket): void {
  const write = (): void => socket.send(Buffer.from(`\u0001${new Date().toISOString()} GET /basket 200\n`));
  socket.on("error", () => socket.terminate());
  socket.once("message", (request: Buffer) => {
    write();
    if (!(JSON.parse(request.toString()) as LogsRequest).follow) return socket.send(JSON.stringify({ t: "exit", code: 0 }));
    const timer = setInterval(write, 1_000);
    socket.on("close", () => clearInterval(timer));
  });
}
