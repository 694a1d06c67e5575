/** The part `scaling`. */
import { report, type Stage } from "../stage.ts";
import { measureReactions } from "./reaction.ts";
import { replayTraces } from "./replay.ts";
import type { ScalingData } from "./tables.ts";

export async function measureScaling(stage: Stage): Promise<ScalingData> {
  const reactions = await measureReactions(stage);
  report("replaying the traces");
  return { reactions, traces: replayTraces(stage.options.quick) };
}
