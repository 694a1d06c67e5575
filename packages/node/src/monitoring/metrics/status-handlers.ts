/** Handlers of the routes in which a member reports on itself. */
import type { ServerResponse } from "node:http";
import { openApiDocument } from "@aether/core/internal/api/document";
import { diagnosticRoutes, healthRoutes, metricsDetails, type MemberAnswer } from "@aether/core/internal/api/member-routes";
import { peerRoutes } from "@aether/core/internal/api/peer-routes";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import { readTurns } from "@aether/store/internal/turns";
import type { EventStore } from "@aether/store/internal/types";
import type { PeerStatus } from "../../cluster/member/peer-status.ts";
import type { Selection } from "./service-metrics.ts";
import { metricsContentType, renderMetrics, type Metric } from "@aether/core/internal/monitoring/metrics/text-format";
import { plainAddress } from "../../base/http/plain-address.ts";
import type { LogTail } from "../../base/process/log-tail.ts";
import { handle, handleRaw, type Handler, type RawRequest } from "../../cluster/server/handler.ts";
import { serveLog } from "../../cluster/server/log-feed.ts";

/** These are available in every phase of the daemon, also before it takes part in consensus. */
export interface StatusParts {
  readonly member: () => typeof MemberAnswer.Type;
  readonly peerStatus: () => PeerStatus;
  readonly metrics: () => readonly Metric[];
  readonly serviceMetrics?: (selection: Selection) => Promise<readonly Metric[]>;
  readonly logTail: LogTail;
}

const ok = { ok: true } as const;

export const statusHandlers: readonly Handler<StatusParts>[] = [
  handle(healthRoutes.routes.live, () => ok),
  handle(healthRoutes.routes.member, (d, { req }) => ({ ...d.member(), callerAddress: plainAddress(req.socket.remoteAddress) })),
  handleRaw(peerRoutes.routes.status, (d, { res }) => send(res, "application/json", JSON.stringify(d.peerStatus()))),
  handleRaw(diagnosticRoutes.routes.log, (d, { res, call }) => serveLog(d.logTail, call.url.searchParams, res)),
  handleRaw(diagnosticRoutes.routes.metrics, serveMetrics),
  handleRaw(diagnosticRoutes.routes.openapi, (_d, { res }) => send(res, "application/json", openApiDocument())),
];

/** Ready to serve: this member takes part in consensus and knows a leader. */
export const readinessHandler: Handler<{ readonly store: EventStore }> = handle(healthRoutes.routes.ready, ({ store }) =>
  store.role.leader === 0
    ? reject("no_leader", "this member knows of no leader", "a quorum of members must reach each other")
    : ok,
);

/** A tenant's people get their own services, and nothing of the member or the cluster. */
async function serveMetrics(parts: StatusParts, { res, call }: RawRequest): Promise<Rejection | undefined> {
  const { searchParams } = call.url;
  const detail = metricsDetails.find((each) => each === (searchParams.get("detail") ?? "services"));
  if (detail === undefined)
    return reject("invalid", `detail must be one of ${metricsDetails.join(", ")}`, "leave it out for services");
  const tenant = tenantOf(call.caller);
  const selection = { hasInstances: detail === "instances", tenant, application: searchParams.get("application") ?? undefined };
  const ofServices = detail === "cluster" ? [] : ((await parts.serviceMetrics?.(selection)) ?? []);
  const ofMember = tenant === undefined && selection.application === undefined ? parts.metrics() : [];
  let text = "";
  for (const metric of [...ofMember, ...ofServices]) {
    if (readTurns.due) await readTurns.next();
    text += renderMetrics([metric]);
  }
  send(res, metricsContentType, text);
  return undefined;
}

function send(res: ServerResponse, contentType: string, body: string): void {
  res.setHeader("content-type", contentType).end(body);
}
