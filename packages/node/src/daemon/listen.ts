/** Opens the daemon's HTTPS server and joins it to the handlers. */
import { routeGroups } from "@aether/core/internal/api/routes";
import { isPersonRole } from "@aether/core/internal/kernel/person";
import { defaultRequestsPerSecond } from "@aether/core/internal/workloads/tenant/quotas";
import { tenants } from "@aether/core/internal/workloads/tenant/state";
import { refusingThePast } from "../monitoring/history/handlers.ts";
import { ownConnections } from "../cluster/server/connections.ts";
import { provide } from "../cluster/server/handler.ts";
import { openHttpsServer, type HttpsServer } from "../cluster/server/https-server.ts";
import { openRouter } from "../cluster/server/router.ts";
import { TenantRequests } from "../cluster/server/tenant-requests.ts";
import type { Aetherd } from "./aetherd-process.ts";
import { daemonHandlers } from "./handlers.ts";
import { notRunning } from "./not-running.ts";
import { isServedStale, orStale } from "./stale-services.ts";
import { sharedTimer } from "../host/shared-timer.ts";

/** How often the dates of certificates are checked. A timer for the date itself would miss a clock that is set. */
const certificatesMs = 5_000;

/** Listens where the configuration says. Rejects when the address cannot be had. */
export async function serveRoutes(d: Aetherd): Promise<Pick<HttpsServer, "port" | "close">> {
  const router = await openRouter({
    groups: routeGroups,
    handlers: provide(refusingThePast(orStale(daemonHandlers())), () => d),
    applied: (call) => {
      const { phase } = d;
      if (phase.kind === "running") return phase.services.member.store.applied;
      const isServed = phase.kind === "vouching" && phase.stale !== undefined && (call === undefined || isServedStale(call));
      return isServed ? phase.store.applied : notRunning(d);
    },
    tenantRequests: new TenantRequests(
      (tenant) => requestRateOf(d, tenant),
      () => performance.now(),
      (who) => d.revocations.rightsOf(who),
    ),
    onError: ({ method, path }, error) => d.log.warn("request-failed", { route: `${method} ${path}`, why: String(error) }),
  });
  d.router = router;
  await d.tls.check();
  const server = await openHttpsServer({
    host: d.configuration.listen.host,
    port: d.configuration.listen.port,
    tls: d.tls,
    checkAccess: (who, address) =>
      d.revocations.checkAccess(who) ?? (isPersonRole(who.role) ? d.revocations.refusalOfAddress(address) : null),
    rightsOf: (who) => d.revocations.rightsOf(who),
    clusterId: d.configuration.cluster.id,
    connections: ownConnections((facts) => d.log.warn("connections-full", { ...facts, next: fullHint })),
    onRefused: (what, identity, address) => d.refusals.note(what, identity, address),
    onRequest: (req, res, call) => {
      if (d.phase.kind === "running") d.phase.services.rotation.onRequest(req, res);
      router.onRequest(req, res, call);
    },
    onUpgrade: router.onUpgrade,
  });
  d.revocations.onChange = () => server.closeRefused();
  const stopChecks = sharedTimer.every(certificatesMs, () => {
    void d.tls.check();
    server.closeRefused();
  });
  return {
    port: server.port,
    close: async () => {
      stopChecks();
      await server.close();
      await router.close();
    },
  };
}

const fullHint = "idle clients make room for new ones; if all are needed, raise the limit of open files (LimitNOFILE, ulimit -n)";

function requestRateOf({ phase }: Aetherd, tenant: string): number {
  const world = phase.kind === "running" ? phase.services.member.store.world : undefined;
  return world?.get(tenants, tenant)?.row.quota.requestsPerSecond ?? defaultRequestsPerSecond;
}
