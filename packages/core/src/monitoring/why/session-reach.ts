/** What a command, a shell or a copy in an instance may have changed that still matters. */
import { listCompanions } from "../../delivery/application/serving.ts";
import { workloadsOf } from "../../network/status/refusals.ts";
import { isActive, placements } from "../../workloads/placement/state.ts";
import { volumesOfWorkload } from "../../workloads/placement/volume-users.ts";
import { listNeededServices } from "../../workloads/spec/bindings.ts";
import { serviceIdOf } from "../../workloads/workload/state.ts";
import type { Inquiry } from "./chain.ts";

/** An instance's own files go with it. What it has written to a volume or to another service stays. */
export function findReach(workload: string, placement: string, inquiry: Inquiry): "instance" | "data" | "nothing" {
  if (isPresent(placement, inquiry)) return "instance";
  const { world } = inquiry;
  const owner = serviceIdOf(world, workload);
  const usesService = workloadsOf(world, owner).some(({ row }) => listNeededServices(row.spec.template).length > 0);
  const reachable = [owner, ...listCompanions(world, owner)].flatMap((id) => workloadsOf(world, id));
  return usesService || reachable.some(({ id }) => volumesOfWorkload(world, id).length > 0) ? "data" : "nothing";
}

/** An instance that has failed counts until another one takes its place, since the session may be why it failed. */
function isPresent(id: string, { world }: Inquiry): boolean {
  const row = world.get(placements, id)?.row;
  if (row === undefined) return false;
  if (row.ended !== "failed") return isActive(row);
  return world.by(placements, "workload", row.workload).every((other) => other.row.slot !== row.slot || !isActive(other.row));
}
