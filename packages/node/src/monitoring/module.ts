/** Alerts, metrics, the overview and the dashboard on a member. */
import { AgentService } from "../cluster/agent-sessions/service.ts";
import { defineModule, type Daemon } from "../cluster/module-contract.ts";
import type { ClusterServices } from "../cluster/module.ts";
import type { LoginService } from "../identity/login/service.ts";
import { PeerObserver } from "./alerts/peer-observer.ts";
import { alertControllers } from "./alerts/service.ts";
import { verdictHandlers } from "./alerts/verdict-handlers.ts";
import { DiskMeter } from "../agent/monitoring/disk-contents/disk-meter.ts";
import type { ArtifactService } from "../workloads/artifacts/service.ts";
import { diskContentsHandlers } from "./disk-contents/handlers.ts";
import { listMemberContents } from "./disk-contents/member-contents.ts";
import { logSinkCheckHandler } from "./log-sink/check-handler.ts";
import { memberMetrics, type MetricSources } from "./metrics/member-metrics.ts";
import { otlpHandlers } from "./metrics/otlp-handlers.ts";
import { MetricsService } from "./metrics/service.ts";
import { readinessHandler } from "./metrics/status-handlers.ts";
import { rehearsalHandler } from "./rehearsal/handler.ts";
import { servingHandler } from "./serving-handler.ts";
import { startWatching, watchingHandlers } from "./watching.ts";
import { causeController } from "./why/cause-controller.ts";
import type { MemberSecrets } from "../workloads/secrets/service.ts";
import { clientTls } from "../base/pki/tls.ts";
import { makePeerHttp } from "../cluster/member/peer-http.ts";

interface Needs extends ClusterServices {
  readonly daemon: Daemon & MetricSources;
  readonly agents: AgentService;
  readonly secrets: MemberSecrets;
  readonly artifacts: ArtifactService;
  readonly logins: LoginService;
}

export const monitoringModule = defineModule({
  start: (s: Needs) => {
    const { daemon: d, gateway, agents, secrets, log } = s;
    const observer = new PeerObserver(s.node, s.store);
    s.onRound((statuses) => observer.heard([s.ownStatus(), ...statuses]));
    const watching = startWatching(d, s.member, gateway, agents, observer, s.logins);
    const metrics = new MetricsService({
      ...d.configuration,
      secrets,
      log,
      read: () => memberMetrics(d),
      store: s.store,
      ask: (question) => agents.ask(question),
      trafficTotalOf: watching.telemetry.trafficTotalOf,
    });
    const alerts = alertControllers({
      ...d.configuration,
      secrets,
      gateway,
      observer,
      agents,
      samples: watching.telemetry.feed,
      onTraffic: watching.telemetry.onTraffic,
    });
    const diskHttp = makePeerHttp(clientTls(d.tls, { clusterId: s.cluster.id }));
    const diskMeter = new DiskMeter(() => listMemberContents(s.artifacts));
    return {
      // Controllers ask agents through the metrics, which time the auctions.
      gives: {
        observer,
        watching,
        metrics,
        diskMeter,
        diskHttp,
        askAgents: metrics.bidding.measured((question) => agents.ask(question)),
      },
      controllers: [
        ...alerts,
        metrics.controller,
        causeController(s.store, (service, lastMs) => watching.telemetry.ownTraffic(service, lastMs)),
      ],
      interrupt: () => diskHttp.close(),
      stop: () => watching.stop(),
    };
  },
  handlers: (serve) => {
    serve([readinessHandler], (s) => s.operations);
    serve(watchingHandlers(), (s) => ({ ...s.operations, ...s.watching }));
    serve(verdictHandlers, ({ store, observer, watching }) => ({
      store,
      observer,
      readTraffic: watching.telemetry.readRecentTraffic,
    }));
    serve([logSinkCheckHandler], (s) => ({ ...s.operations, agents: s.agents }));
    serve([rehearsalHandler()], (s) => ({ ...s.operations, agents: s.agents }));
    serve([servingHandler()], (s) => ({ ...s.operations, agents: s.agents, telemetry: s.watching.telemetry }));
    serve(diskContentsHandlers, (s) => s);
    serve(otlpHandlers, (s) => ({ ...s.operations, metrics: s.metrics }));
  },
});
