/**
 * What instances that a person has stopped mean for the others of their workload. Instances with data may form a quorum, and a service's
 * `min_available` counts what serves. There a stopped instance uses up `maxUnavailable`, as one that has crashed does. Elsewhere it counts
 * as if the workload had been scaled down.
 */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { fullNameOf } from "../names/names.ts";
import { isExclusive, type Workload } from "../placement/instances.ts";
import { nameOfWorkload } from "../names/resolve.ts";
import { findOwningService } from "./owned.ts";

export function doStopsUseBudget(world: World, workload: Workload): boolean {
  const { spec, stoppedSlots } = workload.row;
  if (stoppedSlots === undefined || spec.type !== "service") return false;
  return isExclusive(spec) || minAvailableOf(world, workload) > 0;
}

export const minAvailableOf = (world: World, workload: Workload): number =>
  findOwningService(world, workload)?.row.settings.minAvailable ?? 0;

/** The name under which people know an instance. That of a release is its service's. */
export const instanceNameOf = (world: World, workload: Workload, slot: string): string =>
  `${fullNameOf(world, findOwningService(world, workload)?.id ?? workload.id)}.${slot}`;

/** Why no running instance may be taken down until a stopped one is started, and the way out. Undefined if one may. */
export function findBlockingStop(world: World, workload: Workload): { readonly why: string; readonly hint: string } | undefined {
  const { spec, stoppedSlots = [] } = workload.row;
  const stopped = stoppedSlots.filter((slot) => Number(slot) < spec.replicas);
  const isBudgetUsedUp = stopped.length >= spec.maxUnavailable && stopped.length < spec.replicas;
  if (!isBudgetUsedUp || !doStopsUseBudget(world, workload)) return undefined;
  const name = instanceNameOf(world, workload, stopped[0] ?? "");
  const limit = spec.maxUnavailable === 1 ? "one instance" : `${spec.maxUnavailable} instances`;
  // The start of one instance may not be enough.
  const toStart = stopped.length > spec.maxUnavailable ? name.slice(0, name.indexOf(".")) : name;
  return {
    why: `${name} is stopped, and only ${limit} may be down at a time`,
    hint: `first: aether workload start ${nameOfWorkload(world, toStart)}`,
  };
}

export function blockedRestartRefusal(world: World, workload: Workload): Rejection | null {
  const stop = findBlockingStop(world, workload);
  return stop === undefined ? null : reject("conflict", stop.why, stop.hint);
}
