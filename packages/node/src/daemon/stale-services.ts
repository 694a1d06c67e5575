/**
 * What a member serves while too few others answer its rejoin check: stale reads, streams, secrets and backups, as one that lost its quorum while it
 * ran. It sends and acknowledges nothing in Raft, so the check's purpose is untouched (docs/internals/cluster.md).
 *
 * The rejoin check asks the other members whether this restarted member's disk has lost entries that it once acknowledged.
 */
import { accessRoutes } from "@aether/core/internal/workloads/exec/routes";
import { agentPortOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { currentGeneration } from "@aether/core/internal/cluster/generation/state";
import { verdictRoutes } from "@aether/core/internal/monitoring/health/routes";
import { reject } from "@aether/core/internal/kernel/command";
import type { Route } from "@aether/core/internal/kernel/route";
import { allRoutes } from "@aether/core/internal/api/routes";
import { registry } from "@aether/core/internal/registry";
import type { EventStore } from "@aether/store/internal/types";
import type { PeerObserver } from "../monitoring/alerts/peer-observer.ts";
import { makeFenceDevices } from "../fencing/fence/devices.ts";
import { makeGateway, type Gateway } from "../cluster/gateway/gateway.ts";
import { clientTls } from "../base/pki/tls.ts";
import { secretsForAgents } from "../workloads/secrets/serve.ts";
import { accessHandlers } from "../workloads/exec/handlers.ts";
import { declaredHandlers, type WorldParts } from "../cluster/server/declared-handlers.ts";
import { provide, type Handler } from "../cluster/server/handler.ts";
import type { Call } from "../cluster/server/https-server.ts";
import { verdictHandlers } from "../monitoring/alerts/verdict-handlers.ts";
import { listenForAgents } from "../cluster/agent-sessions/listener.ts";
import { refuse } from "../cluster/agent-sessions/session.ts";
import { Standbys } from "../cluster/agent-sessions/standbys.ts";
import { Tickets } from "../cluster/agent-sessions/tickets.ts";
import { readOpenFilesMax } from "../base/process/usage.ts";
import { StreamService } from "../workloads/exec/service.ts";
import type { Aetherd } from "./aetherd-process.ts";
import { repositoryRoutes } from "@aether/core/internal/cluster/backup-job/routes";
import { ArtifactFolder } from "../agent/workloads/artifacts/folder.ts";
import { RepositoryHome } from "../cluster/backup/repository-home.ts";
import { repositoryFolder } from "../cluster/backup/service.ts";
import { repositoryHandlers } from "../cluster/server/backup-handlers.ts";
import { downloadHandler } from "../workloads/artifacts/handlers.ts";
import { machineLoginHandler } from "../identity/operator/handlers.ts";
import type { MachineLoginDeps } from "../identity/operator/machine-login.ts";

export interface StaleServices {
  readonly reads: WorldParts;
  readonly access: StreamService;
  /** What this member hears of the others, for `aether health`. */
  readonly observer: PeerObserver;
  /** With these two, `aether backup download` works. */
  readonly repository: RepositoryHome;
  readonly artifacts: ArtifactFolder;
  readonly machineLogin: MachineLoginDeps;
  /** Resolves when the port for agents is free again. */
  stop(): Promise<void>;
}

const noQuorum = reject("no_leader", "this member has restarted, and reaches no quorum");
const { logs, exec, relay } = accessRoutes.routes;
const downloadRoutes = [...Object.values(repositoryRoutes.routes), downloadHandler.route];
const staleRoutes: ReadonlySet<unknown> = new Set([
  verdictRoutes.routes.get,
  logs,
  exec,
  relay,
  machineLoginHandler.route,
  ...downloadRoutes,
]);

/** Whether the stale services answer this call. Every other request is refused as `not_ready`, which sends a client on to the next member. */
export function isServedStale({ route, url }: Call): boolean {
  const { read, list } = route as Route;
  const asksStale = url.searchParams.get("consistency") === "stale" && !url.searchParams.has("at");
  return staleRoutes.has(route) || (asksStale && (read ?? list) !== undefined);
}

/** Gives the routes of `isServedStale` to the stale services, while there are any. */
export function orStale(handlers: readonly Handler<Aetherd>[]): Handler<Aetherd>[] {
  const stale: readonly Handler<StaleServices>[] = [
    ...provide(declaredHandlers(allRoutes), ({ reads }: StaleServices) => reads),
    ...provide(verdictHandlers, ({ reads, observer }: StaleServices) => ({ store: reads.store, observer })),
    ...provide(accessHandlers(), ({ access }: StaleServices) => access),
    ...provide(repositoryHandlers(), ({ repository }: StaleServices) => ({ backups: { home: repository, writes: false } })),
    ...provide([machineLoginHandler], ({ machineLogin }: StaleServices) => machineLogin),
    // No other member could replace a damaged copy, so only the client checks the digest.
    ...provide([downloadHandler], ({ artifacts }: StaleServices) => ({ folder: artifacts, recheck: () => undefined })),
  ];
  const byRoute = new Map(stale.map((handler) => [handler.route, handler]));
  return handlers.map((handler) => {
    const other = byRoute.get(handler.route);
    if (other === undefined) return handler;
    const serve = (d: Aetherd, request: never): unknown =>
      d.phase.kind === "vouching" && d.phase.stale !== undefined
        ? other.serve(d.phase.stale, request)
        : handler.serve(d, request);
    return { ...handler, serve };
  });
}

/**
 * `last` is the index at which the member's log ends. The rows may lag behind it: the caller has checked that none of the entries in
 * between concerns access or secrets.
 */
export function startStaleServices(
  d: Aetherd,
  store: EventStore,
  member: number,
  last: number,
  observer: PeerObserver,
): StaleServices {
  const { cluster, node, dataDir } = d.configuration;
  // There is no leader to forward to, so every command is refused.
  const link = {
    submit: (_leader: number, _s: unknown, done: Parameters<Gateway["submit"]>[1]) =>
      done({ ok: false, rejection: noQuorum, leader: 0 }),
  };
  const gateway = makeGateway({ store, link, now: () => performance.now(), random: Math.random });
  const tickets = new Tickets();
  const standbys = new Standbys({ clusterId: cluster.id, store });
  const access = new StreamService({
    node: node.name,
    member,
    store,
    gateway,
    dataDir,
    tls: clientTls(d.tls, { clusterId: cluster.id }),
    addressOf: (id) => d.dialAddressOf(store, id),
    summon: (name, key) => tickets.summon(standbys, name, key),
  });
  // A cluster that has not begun a generation serves no agents yet.
  const port = currentGeneration(store.world) && listen(d, { store, gateway, tickets, standbys, last });
  return {
    reads: { node: node.name, store, gateway, registry, cluster, clock: d.clock.now },
    access,
    observer,
    repository: new RepositoryHome(repositoryFolder({ settings: d.settings.settings.backup, dataDir, node: node.name })),
    artifacts: new ArtifactFolder(dataDir),
    machineLogin: { configuration: d.configuration, store, gateway: null, log: d.log },
    stop: async () => {
      access.stop();
      (await port)?.();
    },
  };
}

interface PortParts extends Pick<WorldParts, "store" | "gateway"> {
  readonly tickets: Tickets;
  readonly standbys: Standbys;
  readonly last: number;
}

/**
 * Opens the port for agents, for streams and secrets only: an agent's session is refused. Resolves with the function that closes the port,
 * or with nothing if it could not be opened.
 */
function listen(d: Aetherd, { store, gateway, tickets, standbys, last }: PortParts): Promise<(() => void) | void> {
  const { configuration, dialAt, tls, log } = d;
  const clusterId = configuration.cluster.id;
  const clock = d.clock.now;
  const { secrets } = makeFenceDevices({ configuration, store, dialAt, now: clock, caKeys: () => tls.caKeys() });
  return listenForAgents({
    host: configuration.listen.host,
    port: agentPortOf(configuration.listen.port),
    tls,
    tickets,
    standbys,
    hub: {
      accept: (link) => {
        refuse(link, { ...noQuorum, reason: "not_ready" });
        return { onFrame: () => undefined, onClose: () => undefined };
      },
    },
    serveSecrets: secretsForAgents({ secrets, store, gateway, clusterId, clock, known: () => last }),
    connectionsMax: Math.floor((readOpenFilesMax() ?? 40_000) / 2),
    onFull: () => undefined,
    onRefused: (what, identity, address) => d.refusals.note(what, identity, address),
  }).catch((error: Error) => log.error("agent-port-closed", { why: error.message }));
}
