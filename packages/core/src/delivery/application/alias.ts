/** Which release of a service answers to the service's name in DNS. */
import { activeOf, isWithheld } from "../deployment/state.ts";
import type { World } from "../../kernel/world.ts";
import { workloadName } from "../release/release.ts";
import { whole } from "../release/rollout.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { services } from "./state.ts";

/**
 * The service's name, if this workload is the release that DNS finds under it. DNS has no weights, so that is the stable release until
 * the candidate has all traffic, or in a rolling release half of it. It changes only with rows of the service and its deployments.
 */
export function findAlias(world: World, workload: string): string | undefined {
  const name = world.get(workloads, workload)?.row.spec.service;
  const service = name === undefined ? undefined : world.get(services, name);
  if (service === undefined) return undefined;
  const row = activeOf(world, service.id)?.row;
  const leads =
    row !== undefined &&
    row.state !== "rolling-back" &&
    !isWithheld(row) &&
    (row.split ?? 0) >= (row.rollout.shrinks ? whole / 2 : whole);
  const release = leads ? row.release : service.row.stable;
  return release !== null && workloadName(service.id, release) === workload ? service.id : undefined;
}
