/** Which services of an application wait for which, when they stop, start or are removed. */
import type { World } from "../../kernel/world.ts";
import { placementPresence } from "../../workloads/placement/eligibility.ts";
import { placements } from "../../workloads/placement/state.ts";
import { listUsedServices } from "../../workloads/spec/bindings.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { services, type Service } from "./state.ts";

/** A service that is removed together with its users runs until they have ended, since they may need it for their last work. */
export function outlastsUsers(world: World, service: Service, workload: string): boolean {
  // A user that is removed later must not bring it back.
  if (world.get(workloads, workload)?.row.wanted !== "running") return false;
  return world
    .by(services, "application", service.row.application)
    .some((other) => other.row.removing && hasLiveInstance(world, other) && comesAfter(world, other, service));
}

/** A lost node is not waited for. */
export const hasLiveInstance = (world: World, service: Service): boolean =>
  world
    .by(workloads, "service", service.id)
    .flatMap(({ id }) => world.by(placements, "workload", id))
    .some(({ row }) => row.ended === null && placementPresence(world, row) === "present");

/** Whether `user` needs `used`, and `used` does not need `user` in turn. */
export const comesAfter = (world: World, user: Service, used: Service): boolean =>
  needs(world, user, used.id) && !needs(world, used, user.id);

/** Directly, or through other services of its application. */
function needs(world: World, user: Service, used: string): boolean {
  const reached = new Set([user.id]);
  for (const id of reached) {
    const row = world.get(services, id)?.row;
    if (row?.application !== user.row.application || row.stable === null) continue;
    for (const next of listUsedServices(row.stable.spec.template)) reached.add(next);
  }
  return reached.has(used);
}
