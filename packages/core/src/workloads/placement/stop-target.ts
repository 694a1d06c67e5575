import type { World } from "../../kernel/world.ts";
import { workloads } from "../workload/state.ts";
import type { Placement } from "./state.ts";

/** For a hint: the least that `aether workload stop` must be given to end this placement. A job's instances stop only together. */
export function stopTargetOf(world: World, { row }: Placement): string {
  const spec = world.get(workloads, row.workload)?.row.spec;
  const hasOthers = spec?.type === "daemon" || (spec?.type === "service" && spec.replicas > 1);
  return hasOthers ? `${row.workload}.${row.slot}` : row.workload;
}
