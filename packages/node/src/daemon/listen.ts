/** Puts the daemon behind its front door: which request goes to the feed, the peer statuses, the API, a stream or the transport. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { reject } from "@aether/core/kernel/command";
import type { Aetherd } from "./aetherd-process.ts";
import { ownStatus } from "./own-status.ts";
import type { Services } from "./services.ts";
import { identityOf } from "../identity/guard.ts";
import { memberMetrics } from "../metrics/member-metrics.ts";
import { metricsContentType, renderMetrics } from "../metrics/text-format.ts";
import { makeRepositoryRoutes, repositoryPath, type RepositoryRoutes } from "../backup/repository-routes.ts";
import { makeApiServer, type ApiServer } from "../server/api-server.ts";
import { receiveBundle, sendBundle } from "../server/bundle-routes.ts";
import { serveLog } from "../server/log-feed.ts";
import { notRunning } from "../server/not-running.ts";
import { feedsMax, followEvents, parseFeedQuery, sendEvents } from "../http/events-feed.ts";
import { ownConnections } from "../server/connections.ts";
import { openHttpsServer, type Call, type HttpsServer } from "../server/https-server.ts";
import { sendProblem } from "../http/problem.ts";
import { makeUpgrades, type Upgrades } from "../server/upgrades.ts";

/** How often the dates of certificates are checked. A timer for the date itself would miss a clock that is set. */
const certificatesMs = 5_000;

/** Listens where the configuration says. Rejects when the address cannot be had. */
export async function serveRoutes(d: Aetherd): Promise<Pick<HttpsServer, "port" | "close">> {
  const api = await makeApiServer(d);
  const upgrades = makeUpgrades();
  const feeds = new Set<ServerResponse>();
  const routes = makeRepositoryRoutes();
  await d.tls.check();
  const door = await openHttpsServer({
    host: d.configuration.listen.host,
    port: d.configuration.listen.port,
    tls: d.tls,
    refusalOf: (who) => d.revocations.refusalOf(who),
    clusterId: d.configuration.cluster.id,
    connections: ownConnections((facts) => d.log.warn("connections-full", { ...facts, next: fullHint })),
    onRefused: (what, identity, address) => d.refusals.note(what, identity, address),
    onRequest: (req, res, call) => serve(d, { api, feeds, routes }, req, res, call),
    onUpgrade: (req, socket, head, call) => upgrade(d, upgrades, req, socket, head, call),
  });
  d.revocations.onChange = () => door.closeRefused();
  const certificates = setInterval(() => {
    void d.tls.check();
    door.closeRefused();
  }, certificatesMs);
  return {
    port: door.port,
    close: async () => {
      clearInterval(certificates);
      upgrades.close();
      await door.close();
      await api.close();
    },
  };
}

const fullHint = "idle clients make room for new ones; if all are needed, raise the limit of open files (LimitNOFILE, ulimit -n)";

/** What requests are served from. */
interface Rooms {
  readonly api: ApiServer;
  readonly feeds: Set<ServerResponse>;
  readonly routes: RepositoryRoutes;
}

function serve(d: Aetherd, { api, feeds, routes }: Rooms, req: IncomingMessage, res: ServerResponse, call: Call): void {
  const { path } = call.door;
  const { phase } = d;
  if (phase.p === "running") res.setHeader("aether-index", phase.services.operations.store.applied);
  if (path === "/v1/peer/notes") {
    res.setHeader("content-type", "application/json");
    res.end(JSON.stringify(ownStatus(d)));
    return;
  }
  if (path === "/v1/member/log") return serveLog(d.logTail, call.url.searchParams, res);
  if (path === "/metrics") {
    res.setHeader("content-type", metricsContentType);
    res.end(renderMetrics(memberMetrics(d)));
    return;
  }
  if (phase.p !== "running" && call.door.always !== true) return sendProblem(res, notRunning(d));
  if (path === "/v1/events" && phase.p === "running") return serveEvents(phase.services, feeds, res, call);
  if (path.startsWith(repositoryPath) && phase.p === "running") {
    const { home, writes } = phase.services.operations.backups;
    const file = path === repositoryPath ? null : (call.url.pathname.split("/").at(-1) ?? "");
    return void routes.serve(home, writes, file, res);
  }
  if (path === "/v1/member/bundle") return void receiveBundle(d.releases, call.url.searchParams, req, res);
  if (path === "/v1/member/releases/{id}") return void sendBundle(d.releases, call.url.pathname, res);
  api.handle(req, res, call);
}

function serveEvents({ operations }: Services, feeds: Set<ServerResponse>, res: ServerResponse, call: Call): void {
  const query = parseFeedQuery(call.url.searchParams);
  if ("rejected" in query) return sendProblem(res, query, operations.store.applied);
  if (feeds.size >= feedsMax) {
    return sendProblem(res, reject("too_many", `${feedsMax} feeds are open at this node`, "ask another node, or later"));
  }
  feeds.add(res);
  res.on("close", () => feeds.delete(res));
  if (query.follow) return void followEvents(operations.store, query, res);
  sendEvents(operations.store, query, res).catch((error: unknown) => {
    res.destroy(error instanceof Error ? error : new Error(String(error)));
  });
}

function upgrade(d: Aetherd, upgrades: Upgrades, req: IncomingMessage, socket: Duplex, head: Buffer, call: Call): void {
  const { phase } = d;
  if (phase.p !== "running")
    return void socket.end("HTTP/1.1 503 Service Unavailable\r\nconnection: close\r\ncontent-length: 0\r\n\r\n");
  const { services } = phase;
  const { path } = call.door;
  if (path === "/v1/stream") return upgrades.stream(req, socket, head, call, services.streams);
  const channel = path.slice("/v1/peer/".length) as "append" | "control" | "snapshot";
  services.member.transport.upgrade(channel, req, socket, head, identityOf(req.socket));
}
