/** Handles the route for the resource usage of instances, by asking their agents. */
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import { workloadRoutes } from "@aether/core/internal/scheduling/workload/routes";
import { instancesToMeasure, MeasuredUsage } from "@aether/core/internal/scheduling/workload/usage";
import { usageTopic } from "@aether/core/internal/workloads/placement/usage-topic";
import { readPoint } from "../../cluster/gateway/operations.ts";
import type { AgentParts } from "../../cluster/server/agent-handlers.ts";
import type { WorldParts } from "../../cluster/server/declared-handlers.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";

const withinMs = 2_000;
const decode = Schema.decodeUnknownOption(MeasuredUsage);

export const usageHandlers: readonly Handler<WorldParts & AgentParts>[] = [
  handle(workloadRoutes.routes.usage, async (d, { query, caller }) => {
    // Usage is needed most during an outage, so this read needs no leader.
    const at = await readPoint(d, "stale");
    if (typeof at !== "number") return at;
    const instances = instancesToMeasure(worldFor(d.store.world, caller), caller, query);
    if ("rejected" in instances) return instances;
    const running = instances.filter(({ state }) => state === "running");
    const names = new Set(running.map(({ node }) => node));
    const wanted = new Set(running.map(({ workload }) => workload));
    const body = wanted.size > 100 ? null : [...wanted];
    const replies = names.size === 0 ? [] : await d.agents.ask({ names: [...names], topic: usageTopic, body, withinMs });
    // A node speaks only for the instances that it has.
    const byNode = new Map(replies.map((reply) => [reply.name, Object(reply.body) as Record<string, unknown>]));
    return {
      instances: instances.map((each) => ({ ...each, usage: Option.getOrNull(decode(byNode.get(each.node)?.[each.placement])) })),
    };
  }),
];
