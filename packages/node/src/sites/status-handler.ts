/** The site's status: the rows, with the ages and counters that only the agents know. */
import * as Schema from "effect/Schema";
import { factsOf, unknownFacts } from "@aether/core/internal/sites/facts/fresh";
import { factsTopic, isUnknown, type FactSamples } from "@aether/core/internal/sites/facts/protocol";
import { nodeFacts } from "@aether/core/internal/sites/facts/state";
import { Samples, siteStatusRoutes } from "@aether/core/internal/sites/status/routes";
import { siteStatus } from "@aether/core/internal/sites/status/status";
import type { AgentService } from "../cluster/agent-sessions/service.ts";
import type { ClusterServices } from "../cluster/module.ts";
import { handle } from "../cluster/server/handler.ts";

export interface StatusParts extends Pick<ClusterServices, "store" | "gateway"> {
  readonly agents: Pick<AgentService, "ask">;
}

const barrierMs = 5_000;
const askMs = 3_000;
const isSamples = Schema.is(Samples);
const noSamples: FactSamples = { agesMs: {}, outOfSyncBytes: {} };

export const siteStatusHandler = handle(siteStatusRoutes.routes.get, async ({ store, gateway, agents }: StatusParts) => {
  const barrier = await gateway.barrier(barrierMs);
  if (typeof barrier !== "number") return barrier;
  const asked = new Set(Array.from(store.world.all(nodeFacts), ({ id }) => id));
  const replies = asked.size === 0 ? [] : await agents.ask({ names: [...asked], topic: factsTopic, withinMs: askMs });
  const samples = new Map(replies.flatMap(({ name, body }) => (isSamples(body) ? [[name, body] as const] : [])));
  const status = siteStatus(store.world, (world, node) => {
    const facts = factsOf(world, node);
    // The rows learn of a silence only after 12 s. A fact whose age nobody can tell is unknown at once.
    const isSilent = asked.has(node) && !samples.has(node) && !isUnknown(facts.bonds);
    return isSilent ? unknownFacts("its agent does not answer") : facts;
  });
  return {
    index: store.applied,
    ...status,
    nodes: status.nodes.map((node) => ({ ...node, ...(samples.get(node.name) ?? noSamples) })),
  };
});
