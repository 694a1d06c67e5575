/** Answers whether applications serve. The entrances' counts are in no row, so the member asks for them. */
import { setTimeout as sleep } from "node:timers/promises";
import {
  decideServing,
  listInScope,
  listToVisit,
  visitFor,
  type Visit,
} from "@aether/core/internal/delivery/application/serving";
import { services } from "@aether/core/internal/delivery/application/state";
import { findingRoutes, visitedServicesMax } from "@aether/core/internal/monitoring/finding/routes";
import { maySeeThing } from "@aether/core/internal/monitoring/finding/visibility";
import { keepFailedVisitors, recallVisit } from "@aether/core/internal/monitoring/health/failed-requests";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";
import { readPoint } from "../cluster/gateway/operations.ts";
import type { AgentParts } from "../cluster/server/agent-handlers.ts";
import type { WorldParts } from "../cluster/server/declared-handlers.ts";
import { handle, type Handler } from "../cluster/server/handler.ts";
import { visitFrontPages, visitService } from "../delivery/routing/visit.ts";
import type { TelemetryService } from "./telemetry/service.ts";

type Parts = WorldParts &
  Pick<AgentParts, "agents"> & {
    readonly telemetry: Pick<TelemetryService, "recentTraffic" | "readRecentTraffic" | "readAndCount">;
  };

const visitKinds = { true: visitService, "front-page": visitFrontPages };

export function servingHandler(): Handler<Parts> {
  const running = new Map<string, Promise<Visit>>();
  /** Requests share a visit that is under way, so that no reader can flood a service. */
  function visit({ store, agents, telemetry }: Parts, service: string, kind: keyof typeof visitKinds): Promise<Visit> {
    const key = `${kind} ${service}`;
    return running.getOrInsertComputed(key, () =>
      visitKinds[kind](
        { world: store.world, ask: (question) => agents.ask(question), readAndCount: telemetry.readAndCount, sleep },
        service,
      ).finally(() => running.delete(key)),
    );
  }

  return handle(findingRoutes.routes.serving, async (parts: Parts, { query, caller }) => {
    const kind = query.visit ?? "true";
    // Lists show the recent requests beside their rows, and must not wait for a quorum a second time.
    const index = kind === "recent" ? parts.store.applied : await readPoint(parts, "linearizable");
    if (typeof index !== "number") return index;
    const world = worldFor(parts.store.world, caller);
    const scope = { application: query.application, volumes: query.volumes?.split(","), workloads: query.workloads?.split(",") };
    const ids = listInScope(world, scope).filter((id) => maySeeThing(world, caller, { noun: services.name, id }));
    const decide = (visits: ReadonlyMap<string, Visit | undefined>) => ({
      index,
      ...decideServing(world, ids, visits, parts.clock()),
    });
    if (kind === "recent") {
      const traffic = await parts.telemetry.readRecentTraffic();
      return decide(new Map(ids.map((id) => [id, recallVisit(world, id, traffic, caller)])));
    }
    if (kind === "false") return decide(new Map());
    const toVisit = listToVisit(world, ids, parts.clock()).slice(0, visitedServicesMax);
    const visits = toVisit.map(async (id) => {
      const seen = await visit(parts, id, kind);
      const judged = kind === "front-page" ? seen : keepFailedVisitors(world, id, seen, parts.telemetry.recentTraffic);
      return [id, visitFor(caller, judged)] as const;
    });
    return decide(new Map(await Promise.all(visits)));
  });
}
