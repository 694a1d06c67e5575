/** The agents of a cluster in numbers. They come from the indexes, so no agent's row is read. */
import * as Schema from "effect/Schema";
import { agents } from "../../cluster/agent/state.ts";
import { GenerationAnswer, showGeneration } from "../../cluster/generation/routes.ts";
import { Count } from "../../kernel/route-shapes.ts";
import type { World } from "../../kernel/world.ts";

/** `total` is the sum of the four contacts. Expected and revoked agents are not in it. */
export const AgentSummary = Schema.Struct({
  total: Count,
  reachable: Count,
  suspected: Count,
  lost: Count,
  unknown: Count,
  expected: Count,
  revoked: Count,
  ...GenerationAnswer.fields,
});
export type AgentSummary = typeof AgentSummary.Type;

export const summariseAgents = (world: World): AgentSummary => ({
  total: world.countBy(agents, "standing", "active"),
  reachable: world.countBy(agents, "contact", "reachable"),
  suspected: world.countBy(agents, "contact", "suspected"),
  lost: world.countBy(agents, "contact", "lost"),
  unknown: world.countBy(agents, "contact", "unknown"),
  expected: world.countBy(agents, "standing", "expected"),
  revoked: world.countBy(agents, "standing", "revoked"),
  ...showGeneration(world),
});
