/** Until 0.5.0 every singleton stopped when its node was cut off, and its placement recorded no choice. An upgrade must not change that. */
import type { Stored, World } from "../kernel/world.ts";
import { placements, type PlacementRow } from "../workloads/placement/state.ts";
import { workloads, type WorkloadRow } from "../workloads/workload/state.ts";

/** Whether the workload has such a placement. Its successors record no choice either, also those of the service's next release. */
export function stopsWithoutChoice(world: World, workload: Stored<WorkloadRow>): boolean {
  const { service } = workload.row.spec;
  return (service === undefined ? [workload] : world.by(workloads, "service", service)).some(({ id }) =>
    world.by(placements, "workload", id).some(({ row }) => lacksChoice(row)),
  );
}

const lacksChoice = ({ singleton, stay, whenCutOff }: PlacementRow): boolean =>
  singleton === true && stay !== true && whenCutOff === undefined;
