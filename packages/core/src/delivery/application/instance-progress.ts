/** How far each instance has come, in the update of a service with volumes and in its rollback. Nothing of it is stored. */
import type { World } from "../../kernel/world.ts";
import { holdsPrimaryRole } from "../../workloads/placement/roles.ts";
import { hasFailedOnce } from "../../scheduling/plan/careful-update.ts";
import { isReady, listInstances, type Instance } from "../../workloads/placement/instances.ts";
import { instanceNameOf } from "../../workloads/workload/stopped-instances.ts";
import { wantsInstance, workloads } from "../../workloads/workload/state.ts";
import type { DeploymentRow } from "../deployment/state.ts";
import { statusText } from "./candidate-health.ts";
import type { InstanceProgress } from "./shapes.ts";
import { isCareful, type Side, type Sides } from "./sides.ts";

interface Direction {
  readonly from: Side;
  readonly to: Side;
  readonly healthyMs: number;
}

/** Undefined for any other deployment. */
export function showInstanceProgress(
  world: World,
  sides: Sides,
  { state, rollout: { healthyMs } }: DeploymentRow,
  now: number,
): readonly InstanceProgress[] | undefined {
  const { stable, candidate } = sides;
  if (stable === undefined || candidate === undefined || !isCareful(sides)) return undefined;
  const workload = world.get(workloads, candidate.workload);
  if (workload === undefined) return undefined;
  const direction = state === "rolling-back" ? { from: candidate, to: stable } : { from: stable, to: candidate };
  return listInstances(world, workload)
    .filter(({ inSpec, slot }) => inSpec && wantsInstance(workload.row, slot))
    .map((instance) => ({
      name: instanceNameOf(world, workload, instance.slot),
      ...describeInstance(world, instance, { ...direction, healthyMs }, now),
    }));
}

function describeInstance(
  world: World,
  { active: [current], placements }: Instance,
  { from, to, healthyMs }: Direction,
  now: number,
): Omit<InstanceProgress, "name"> {
  const target = `release ${to.release.number}`;
  if (current === undefined) {
    if (to.ready.some(({ id }) => id === placements[0]?.id)) return { stage: "proving", text: `has completed with ${target}` };
    const isStopping = placements.some(({ row }) => row.ended === null);
    return isStopping ? { stage: "stopping", text: "is stopping" } : { stage: "starting", text: "waits for its node" };
  }
  const { id, row, at } = current;
  if (to.placements.every((each) => each.id !== id)) {
    const turn = holdsPrimaryRole(row) ? ", and goes last as the primary" : "";
    return { stage: "pending", text: `still has release ${from.release.number}${turn}` };
  }
  if (!isReady(world, current)) {
    if (hasFailedOnce(row)) return { stage: "failing", text: `is not ready with ${target}: ${statusText(world, current)}` };
    return { stage: "starting", text: `is starting with ${target}` };
  }
  // A placement that a rollback has carried over was never replaced.
  if (row.runOnNode !== undefined || at + healthyMs <= now) return { stage: "done", text: `runs ${target}` };
  return { stage: "proving", text: `is ready with ${target}, and must stay so for ${healthyMs / 1_000} s` };
}
