/** The routes of the generation. */
import * as Schema from "effect/Schema";
import { consistency, Count, named, writtenWith } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { World } from "../../kernel/world.ts";
import { SettleGeneration } from "./commands.ts";
import { currentGeneration, generationId, generations, unreported } from "./state.ts";

export const GenerationAnswer = Schema.Struct({
  /** Null until this cluster has begun one. */
  generation: Schema.NullOr(Count),
  settled: Schema.Boolean,
  /** How many agents the cluster waits for. */
  unreported: Count,
});
export type GenerationAnswer = typeof GenerationAnswer.Type;

export const generationRoutes = routeGroup("generation", "Agents after a recovery or a restore.", {
  get: route({
    method: "GET",
    path: "/v1/generation",
    roles: readers,
    summary: "Whether the cluster waits for agents to report",
    query: consistency,
    success: named("Generation", GenerationAnswer),
    read: showGeneration,
  }),
  settle: route({
    method: "POST",
    path: "/v1/generation/settle",
    roles: ["operator"],
    summary: "Stop waiting for agents that have not reported",
    description:
      "`answer` is `{abandoned}`, their number. `conflict` if one may have newer data of a volume: " +
      "then issue the command `SettleGeneration` with `confirmVolumes`.",
    success: writtenWith({ abandoned: Schema.Number }),
    command: () => SettleGeneration.unparsed(generationId, {}),
  }),
});

export function showGeneration(world: World): GenerationAnswer {
  const { generation = null, settled = world.count(generations) === 0 } = currentGeneration(world) ?? {};
  return { generation, settled, unreported: settled ? 0 : unreported(world, generation ?? -1) };
}
