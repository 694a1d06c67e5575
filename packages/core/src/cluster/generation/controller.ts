/** Begins a generation when the cluster has none of its own, and settles it when all agents have reported. */
import { agents } from "../agent/state.ts";
import { tokens } from "../agent-token/state.ts";
import type { Controller } from "../../kernel/controller.ts";
import { BeginGeneration, SettleGeneration } from "./commands.ts";
import { currentGeneration, generationId, generations, unreported } from "./state.ts";

/** A row in one of these shows that the cluster has agents, or is about to. */
const ofAgents = [generations, agents, tokens];

export const generationController: Controller = {
  name: "generation",
  reconcile: (world) => {
    const row = currentGeneration(world);
    if (row === undefined) return ofAgents.some((table) => world.count(table) > 0) ? [BeginGeneration.of(generationId, {})] : [];
    return !row.settled && unreported(world, row.generation) === 0 ? [SettleGeneration.of(generationId, {})] : [];
  },
};
