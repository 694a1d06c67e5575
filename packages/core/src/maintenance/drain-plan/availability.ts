/** Says when a drain waits to protect a workload's availability. The rule is in `scheduling/plan/availability-budget.ts`. */
import type { InstanceShown, WorkloadShown } from "../../workloads/workload/shapes.ts";
import { primaryRole } from "../../workloads/spec/roles.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import { hasHomeNode } from "../../workloads/spec/node-folders.ts";

/** Why this ready instance may not stop now. Undefined if it may. */
export function explainHeldStop(instance: InstanceShown, workload: WorkloadShown): string | undefined {
  const { node, ready: isReady } = instance;
  const { name, desired, ready, spec, instances, volumes, minAvailable } = workload;
  if (isReady && minAvailable !== undefined) return explainFloor(instance, workload, minAvailable);
  const down = desired - ready;
  if (!isReady || down < spec.maxUnavailable) return undefined;
  // Instances that wait for their data on this very node come back only after the drain, so they do not hold it up.
  const withDataHere = new Set(volumes.filter((each) => tiesTo(node, each)).map(({ id }) => id.slice(0, id.lastIndexOf("."))));
  for (const each of instances) if (each.ready) withDataHere.delete(each.name);
  if (withDataHere.size >= down) return undefined;
  return `${down} of ${name} not ready, and ${limitText(workload)}`;
}

/** The instances before this one that stay down on its node have stopped by then. A primary is the last of them. */
function explainFloor(instance: InstanceShown, workload: WorkloadShown, minAvailable: number): string | undefined {
  const { name, fullName = name, ready, spec, instances, volumes } = workload;
  const staysDown = hasHomeNode(spec) || volumes.some((each) => tiesTo(instance.node, each));
  const here = instances.filter((each) => each.ready && each.node === instance.node);
  const inOrder = here.toSorted((a, b) => Number(isPrimary(a)) - Number(isPrimary(b)));
  const stoppedBefore = staysDown ? inOrder.findIndex((each) => each.name === instance.name) : 0;
  if (ready - stoppedBefore > minAvailable) return undefined;
  const readyLeft = Math.min(ready, minAvailable) - 1;
  return `${fullName} has min_available = ${minAvailable}, and would be left with ${readyLeft} ready`;
}

const isPrimary = ({ roles }: InstanceShown): boolean => roles?.includes(primaryRole) === true;

/** A service's `min_available` is a part of its workload's `maxUnavailable`. */
export const limitText = ({ desired, spec: { service, maxUnavailable } }: WorkloadShown): string =>
  service === undefined
    ? `max_unavailable is ${maxUnavailable}`
    : `its min_available or max_unavailable keeps ${desired - maxUnavailable} of ${desired} ready`;

/** Whether the volume keeps its instance from running on any other node. */
export const tiesTo = (node: string, volume: WorkloadShown["volumes"][number]): boolean =>
  volume.node === node && !isShared(volume.driver) && volume.hasCurrentCopy !== true;
