/** Handles the route that says which nodes have logs of a name. Rows know only the newest placements, so the other agents are asked. */
import { logSourcesTopic } from "@aether/core/internal/workloads/logs/search";
import { workloadRoutes } from "@aether/core/internal/scheduling/workload/routes";
import { readPoint } from "../../cluster/gateway/operations.ts";
import type { AgentParts } from "../../cluster/server/agent-handlers.ts";
import type { WorldParts } from "../../cluster/server/declared-handlers.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";

const withinMs = 3_000;

export const logSourcesHandlers: readonly Handler<WorldParts & AgentParts>[] = [
  handle(workloadRoutes.routes.logSources, async (d, { params, query, caller }) => {
    const { findLogTarget, listNodesToAsk, showLogSources } = await import("@aether/core/internal/workloads/exec/log-sources");
    const at = await readPoint(d, query.consistency ?? "linearizable");
    if (typeof at !== "number") return at;
    const target = findLogTarget(d.store.world, caller, params.name, query.application === "true");
    const names = query.forgotten === "true" ? listNodesToAsk(d.store.world, target) : [];
    const replies =
      names.length === 0 ? [] : await d.agents.ask({ names, topic: logSourcesTopic, body: target.selector, withinMs });
    const answered = replies.filter(({ fault }) => fault === undefined);
    const further = answered.filter(({ body }) => body === true).map(({ name }) => name);
    return showLogSources(d.store.world, target, further, answered.length === names.length);
  }),
];
