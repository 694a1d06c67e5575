/** The daemon's handlers, each with the parts that it gets. Routes that declare `read`, `list` or `command` need no line here. */
import { loginHandlers } from "../identity/login/handlers.ts";
import { gatherStatuses } from "../cluster/member/peer-status.ts";
import { memberMetrics } from "../monitoring/metrics/member-metrics.ts";
import { scalingHandlers } from "../delivery/scaling/handlers.ts";
import { accessHandlers } from "../workloads/exec/handlers.ts";
import { agentHandlers } from "../cluster/server/agent-handlers.ts";
import { artifactHandlers } from "../workloads/artifacts/handlers.ts";
import { auctionHandlers } from "../workloads/scheduler/handlers.ts";
import { backupHandlers } from "../cluster/server/backup-handlers.ts";
import { deploymentHandlers } from "../delivery/deployments/handlers.ts";
import { usageHandlers } from "../workloads/scheduler/usage-handlers.ts";
import { provide, type Handler } from "../cluster/server/handler.ts";
import { logHandlers } from "../cluster/server/log-handlers.ts";
import { memberHandlers, restartAfterAnswer, type MemberParts } from "../cluster/server/member-handlers.ts";
import { operatorHandlers } from "../identity/operator/handlers.ts";
import { otlpHandlers } from "../monitoring/metrics/otlp-handlers.ts";
import { powerHandlers } from "../fencing/fence/handlers.ts";
import { secretHandlers } from "../workloads/secrets/handlers.ts";
import { rotationHandlers } from "../workloads/secrets/rotation-handlers.ts";
import { raftHandlers, streamHandlers } from "../cluster/server/socket-handlers.ts";
import { readinessHandler, statusHandlers, type StatusParts } from "../monitoring/metrics/status-handlers.ts";
import { upgradeHandlers, type UpgradeParts } from "../cluster/server/upgrade-handlers.ts";
import { verdictHandlers } from "../monitoring/alerts/verdict-handlers.ts";
import type { Aetherd } from "./aetherd-process.ts";
import { notRunning } from "./not-running.ts";
import { memberAnswer, ownStatus } from "./own-status.ts";
import type { Services } from "./services.ts";
import { watchingHandlers } from "./watching.ts";

const peerStatusMs = 2_000;
/** Commands of earlier releases wait 2 s for the answer to a restart. */
const restartStatusMs = 1_000;

export const daemonHandlers = (): Handler<Aetherd>[] => [
  ...provide(statusHandlers, statusParts),
  ...provide(memberHandlers, memberParts),
  ...whileRunning([readinessHandler], (s) => s.operations),
  ...whileRunning(watchingHandlers(), (s) => ({ ...s.operations, ...s.watching })),
  ...whileRunning(logHandlers(), (s) => s.operations),
  ...whileRunning(backupHandlers(), (s) => s.operations),
  ...whileRunning(loginHandlers, (s) => ({ ...s.operations, lookUpSecret: (text) => s.secrets.lookUp(text, "login") })),
  ...whileRunning(artifactHandlers, (s) => s.artifacts),
  ...whileRunning(operatorHandlers, (s, d) => ({ ...s.operations, authority: () => d.tls.authority() })),
  ...whileRunning([...agentHandlers, ...auctionHandlers, ...deploymentHandlers, ...usageHandlers], (s) => ({
    ...s.operations,
    agents: s.agents,
  })),
  ...whileRunning(verdictHandlers, (s) => ({ store: s.member.store, sight: s.sight })),
  ...whileRunning(scalingHandlers, (s) => s.scaling),
  ...whileRunning(otlpHandlers, (s) => ({ ...s.operations, metrics: s.metrics })),
  ...whileRunning(powerHandlers, (s) => ({ ...s.operations, openSwitch: s.openSwitch })),
  ...whileRunning(secretHandlers, (s) => ({ ...s.operations, secrets: s.secrets })),
  ...whileRunning(rotationHandlers, (s, d) => ({ ...s.operations, tls: d.tls, rotation: s.rotation })),
  ...whileRunning(upgradeHandlers, upgradeParts),
  ...whileRunning(streamHandlers(), (s) => s.streams),
  ...whileRunning(accessHandlers(), (s) => s.access),
  ...whileRunning(raftHandlers, (s) => s.member.transport),
];

const whileRunning = <D>(
  handlers: readonly Handler<D>[],
  pick: (services: Services, d: Aetherd) => NoInfer<D>,
): Handler<Aetherd>[] => provide(handlers, (d) => (d.phase.p === "running" ? pick(d.phase.services, d) : notRunning(d)));

const statusParts = (d: Aetherd): StatusParts => ({
  member: () => memberAnswer(d),
  peerStatus: () => ownStatus(d),
  metrics: () => (d.phase.p === "running" ? d.phase.services.metrics.all() : memberMetrics(d)),
  logTail: d.logTail,
});

const memberParts = (d: Aetherd): MemberParts => ({
  settings: d.settings,
  bootstrap: (request) => d.bootstrap(request),
  applied: () => (d.phase.p === "running" ? d.phase.services.member.store.applied : 0),
  running: d.phase.p === "running" ? upgradeParts(d.phase.services, d, restartStatusMs) : undefined,
  end: (code, why) => d.end(code, why),
});

const upgradeParts = ({ operations }: Services, d: Aetherd, askMs = peerStatusMs): UpgradeParts => ({
  ...operations,
  releases: d.releases,
  restart: (why) => restartAfterAnswer(d, why),
  statuses: async () => [
    ownStatus(d),
    ...(await gatherStatuses(d.http, operations.cluster.id, d.book.others(operations.store.world, []), askMs)),
  ],
});
