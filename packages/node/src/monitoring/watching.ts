/** What lets people watch the fleet: the history of telemetry, the overview, the past, and the dashboard. */
import { join } from "node:path";
import { allRoutes } from "@aether/core/internal/api/routes";
import { telemetryRoutes } from "@aether/core/internal/monitoring/telemetry/routes";
import { registry } from "@aether/core/internal/registry";
import type { PeerObserver } from "./alerts/peer-observer.ts";
import { pageFiles } from "./dashboard-page/files.ts";
import { dashboardHandlers } from "./dashboard/handlers.ts";
import { DashboardService } from "./dashboard/service.ts";
import type { Gateway } from "../cluster/gateway/gateway.ts";
import { clientTls } from "../base/pki/tls.ts";
import type { RunningMember } from "../cluster/member/member.ts";
import { makePeerHttp } from "../cluster/member/peer-http.ts";
import { overviewHandlers } from "./overview/handlers.ts";
import { LiveOverview, type LiveParts } from "./overview/live.ts";
import { TenantOverviews } from "./overview/tenant-overviews.ts";
import type { LoginService } from "../identity/login/service.ts";
import { alsoInThePast } from "./history/handlers.ts";
import { Past } from "./history/past.ts";
import { declaredHandlers, type WorldParts } from "../cluster/server/declared-handlers.ts";
import { provide, type Handler } from "../cluster/server/handler.ts";
import type { AgentService } from "../cluster/agent-sessions/service.ts";
import { telemetryHandlers, TelemetryService } from "./telemetry/service.ts";
import { whyHandlers } from "./why/handlers.ts";
import type { Daemon } from "../cluster/module-contract.ts";
import { overConnection } from "../cluster/member/over-connection.ts";
import type { PeerTransport } from "../cluster/transport/peer-transport.ts";

export interface Watching {
  readonly telemetry: TelemetryService;
  readonly overview: LiveOverview;
  readonly tenantOverviews: TenantOverviews;
  readonly past: Past;
  readonly dashboard: DashboardService;
  stop(): Promise<void>;
}

const peerLimits = { replyBytesMax: 16 * 1024 * 1024, connectionsMax: 8 };
/** The samples of more agents go over HTTPS, so that no peer status waits behind them on the control connection. */
const samplesOnConnectionMax = 50;

export function startWatching(
  d: Daemon,
  { member, store, transport }: RunningMember<PeerTransport>,
  gateway: Gateway,
  agents: AgentService,
  observer: PeerObserver,
  logins: LoginService,
): Watching {
  const { cluster, node, dataDir, listen, advertise } = d.configuration;
  const shared = { store, registry, log: d.log, clock: d.clock.now };
  const telemetry = new TelemetryService({
    ...shared,
    dataDir,
    names: () => agents.hub.names,
    newest: (names) => agents.hub.questions.ask({ names, topic: "telemetry", withinMs: 0 }),
    ask: (question) => agents.ask(question),
    http: overConnection(transport, makePeerHttp(clientTls(d.tls, { clusterId: cluster.id }), undefined, peerLimits)),
    others: () =>
      [...store.membership.voters, ...store.membership.learners].flatMap((id) =>
        id === member ? [] : (d.dialAddressOf(store, id) ?? []),
      ),
  });
  transport.respond(telemetryRoutes.routes.samples.path, () =>
    agents.hub.sessions <= samplesOnConnectionMax ? telemetry.feed.own() : undefined,
  );
  const liveParts: LiveParts = {
    ...shared,
    observe: () => observer.now(),
    recentTraffic: () => telemetry.recentTraffic,
    onError: (error) => d.log.warn("overview-failed", { why: String(error) }),
  };
  const overview = new LiveOverview(liveParts);
  const tenantOverviews = new TenantOverviews(liveParts);
  const past = new Past({
    ...shared,
    dir: join(dataDir, "past"),
    clusterId: cluster.id,
    keepEntries: () => d.settings.settings.history.keep,
  });
  const dashboard = new DashboardService({
    ...shared,
    node: node.name,
    cluster: cluster.name,
    gateway,
    listen,
    advertise,
    tls: d.tls,
    files: pageFiles,
    logins,
    admitsAddress: (address) => d.revocations.refusalOfAddress(address) === null,
    checkAccess: (person) => d.revocations.checkAccess(person),
    onRefused: (what, identity, address) => d.refusals.note(what, identity, address),
    onRequest: (...request) => d.router?.onRequest(...request),
    onUpgrade: (...request) => d.router?.onUpgrade(...request),
  });
  const stop = async (): Promise<void> => {
    dashboard.stop();
    overview.stop();
    tenantOverviews.stop();
    await Promise.all([telemetry.stop(), past.stop()]);
  };
  return { telemetry, overview, tenantOverviews, past, dashboard, stop };
}

/** The declared routes are among them, because they can be asked about the past. */
export const watchingHandlers = (): Handler<WorldParts & Omit<Watching, "stop">>[] => [
  ...alsoInThePast(declaredHandlers(allRoutes)),
  ...overviewHandlers(),
  ...whyHandlers(),
  ...provide(telemetryHandlers, ({ telemetry }: Pick<Watching, "telemetry">) => telemetry),
  ...provide(dashboardHandlers, ({ dashboard }: Pick<Watching, "dashboard">) => dashboard),
];
