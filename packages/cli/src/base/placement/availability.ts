/** Says when a drain waits to protect a workload's availability. The rule itself is in core's `scheduler/availability-budget.ts`. */
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/scheduler/shapes";
import { tiesTo } from "./read.ts";

/** Why this ready instance may not stop now. Undefined if it may. */
export function explainHeldStop({ node, ready: isReady }: InstanceShown, workload: WorkloadShown): string | undefined {
  const { name, desired, ready, spec, instances, volumes } = workload;
  const down = desired - ready;
  if (!isReady || down < spec.maxUnavailable) return undefined;
  // Instances that wait for their data on this very node come back only after the drain, so they do not hold it up.
  const withDataHere = new Set(volumes.filter((each) => tiesTo(node, each)).map(({ id }) => id.slice(0, id.lastIndexOf("."))));
  for (const instance of instances) if (instance.ready) withDataHere.delete(instance.name);
  if (withDataHere.size >= down) return undefined;
  return `${down} of ${name} not ready, and ${limitText(workload)}`;
}

/** A service's `min_available` reaches its workload as `maxUnavailable`, so nothing here tells which of the two its blueprint has. */
export const limitText = ({ desired, spec: { service, maxUnavailable } }: WorkloadShown): string =>
  service === undefined
    ? `max_unavailable is ${maxUnavailable}`
    : `its min_available or max_unavailable keeps ${desired - maxUnavailable} of ${desired} ready`;
