/** Begins a generation when the cluster has none of its own, and settles it when all agents have reported. */
import { agents } from "../agent/state.ts";
import { tokens } from "../agent-token/state.ts";
import type { Controller } from "../../kernel/controller.ts";
import { byName } from "../../kernel/world.ts";
import { BeginGeneration, SettleGeneration } from "./commands.ts";
import { currentGeneration, generationId, generations, unreported } from "./state.ts";

const watches = [generations.name, agents.name, tokens.name];

export const generationController: Controller = {
  name: "generation",
  watches,
  reconcile: (world) => {
    const row = currentGeneration(world);
    if (row === undefined)
      return watches.some((noun) => world.count(byName(noun)) > 0) ? [BeginGeneration.of(generationId, {})] : [];
    return !row.settled && unreported(world, row.generation) === 0 ? [SettleGeneration.of(generationId, {})] : [];
  },
};
