/** The rules of the generation. */
import { theCluster } from "../cluster/state.ts";
import { reject } from "../../kernel/command.ts";
import { BeginGeneration, SettleGeneration } from "./commands.ts";
import { GenerationBegun, GenerationSettled } from "./events.ts";
import { currentGeneration, generations, unreported } from "./state.ts";

export const generationRules = [
  BeginGeneration.decidedBy((world, { id }, { at }) => {
    const clusterId = theCluster(world)?.row.clusterId;
    if (clusterId === undefined || currentGeneration(world) !== undefined) return { events: [] };
    const before = world.get(generations, id)?.row.generation;
    // Two clusters that were restored from one backup know nothing of each other: only time orders them.
    const generation = before === undefined ? 1 : Math.max(before + 1, Math.floor(at / 1_000));
    return { events: [GenerationBegun.of(id, { generation, clusterId })] };
  }),
  SettleGeneration.decidedBy((world, { id }, { actor }) => {
    const row = currentGeneration(world);
    if (row === undefined && world.count(generations) > 0)
      return reject("not_ready", "the new generation has not begun yet", "try again");
    if (row === undefined || row.settled) return { events: [], answer: { abandoned: 0 } };
    const abandoned = unreported(world, row.generation);
    if (abandoned > 0 && actor.role !== "operator") return reject("not_ready", `${abandoned} agents have not reported`);
    return { events: [GenerationSettled.of(id, { abandoned })], answer: { abandoned } };
  }),
];
