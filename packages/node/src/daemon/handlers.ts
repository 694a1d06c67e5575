/** The daemon's handlers: its own, which answer in every phase, and the modules', which answer while a member runs. */
import { upgradeParts } from "../cluster/module.ts";
import { provide, type Handler } from "../cluster/server/handler.ts";
import { memberHandlers, type MemberParts } from "../cluster/server/member-handlers.ts";
import type { Aetherd } from "./aetherd-process.ts";
import { notRunning } from "./not-running.ts";
import { memberAnswer, ownStatus } from "./own-status.ts";
import { daemonModules } from "./services.ts";
import { memberMetrics } from "../monitoring/metrics/member-metrics.ts";
import { statusHandlers, type StatusParts } from "../monitoring/metrics/status-handlers.ts";

/** The CLI of earlier releases waits only 2 s for the answer to a restart. */
const restartStatusMs = 1_000;

export function daemonHandlers(): Handler<Aetherd>[] {
  const all = [...provide(statusHandlers, statusParts), ...provide(memberHandlers, memberParts)];
  for (const module of daemonModules)
    module.handlers?.((handlers, pick) => {
      all.push(...provide(handlers, (d: Aetherd) => (d.phase.kind === "running" ? pick(d.phase.services) : notRunning(d))));
    });
  return all;
}

const statusParts = (d: Aetherd): StatusParts => ({
  member: () => memberAnswer(d),
  peerStatus: () => ownStatus(d),
  metrics: () => (d.phase.kind === "running" ? d.phase.services.metrics.all() : memberMetrics(d)),
  serviceMetrics: async (selection) => (d.phase.kind === "running" ? d.phase.services.metrics.ofServices(selection) : []),
  logTail: d.logTail,
});

const memberParts = (d: Aetherd): MemberParts => ({
  settings: d.settings,
  bootstrap: (request, isIssued) => d.bootstrap(request, isIssued),
  applied: () => (d.phase.kind === "running" ? d.phase.services.member.store.applied : 0),
  running: d.phase.kind === "running" ? upgradeParts(d.phase.services, restartStatusMs) : undefined,
  end: (code, why) => d.end(code, why),
});
