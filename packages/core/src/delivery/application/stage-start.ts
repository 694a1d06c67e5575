/**
 * Decides from when a stage is measured. A service that takes a release while it is stopped gives all traffic to a candidate without
 * instances. The entrances count each request as that candidate's error, which says nothing about the release.
 */
import { phaseOf, type Deployment } from "../deployment/state.ts";
import type { World } from "../../kernel/world.ts";
import { serviceOf } from "../release/release.ts";
import { whole } from "../release/rollout.ts";
import { isConfirmed } from "../routing/confirmation.ts";
import { computeSides, hasAllTraffic } from "./sides.ts";
import { services } from "./state.ts";

/** Whether the stage must not get its baseline yet. It has no verdict until then, and earlier requests never count. */
export function awaitsInstances(world: World, { id, row }: Deployment): boolean {
  // An earlier step ends only by a verdict, so it is always measured.
  if (row.stage?.baseline !== null || row.split !== whole) return false;
  const service = world.get(services, serviceOf(id));
  const candidate = service && computeSides(world, service).candidate;
  if (service === undefined || candidate === undefined) return false;
  if (row.release.routes.length === 0) return candidate.ready.length === 0;
  // An entrance turns visitors away until it has learnt of the started instances. A late entrance must not delay the verdicts of a shift.
  const isEntranceBehind = phaseOf(row) === "holding" && !isConfirmed(world, service.id);
  return isEntranceBehind || !hasAllTraffic(world, service, candidate);
}

/** Since when the candidate can have had requests in this stage. That is later than the stage's start if the service was stopped then. */
export function measuredSince(world: World, { id, row }: Deployment): number {
  const service = world.get(services, serviceOf(id));
  const ready = (service && computeSides(world, service).candidate?.ready) ?? [];
  const firstReadyAt = ready.length === 0 ? 0 : Math.min(...ready.map(({ at }) => at));
  return Math.max(row.stage?.since ?? 0, firstReadyAt);
}
