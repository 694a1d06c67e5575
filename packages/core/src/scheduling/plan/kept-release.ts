/**
 * An instance that loses its placement during a careful update (careful-update.ts) is placed again with the release that it had, unless
 * the update could replace it now. Otherwise the loss of a node would carry an unproven release past the gate.
 */
import type { World } from "../../kernel/world.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { needsIn } from "../../workloads/secret/needs.ts";
import { templateAt } from "../../workloads/workload/state.ts";
import { findCarefulUpdate, type CarefulUpdate } from "./careful-update.ts";
import { isReady, type Instance, type Workload } from "../../workloads/placement/instances.ts";
import { findPendingInstance } from "./pending-instance.ts";
import { withoutFormerDrivers } from "../../storage/claim/volume-claims.ts";

/** By slot: the workload as it was for the instance's last placement. Only instances without an active placement are listed. */
export function listKeptReleases(
  world: World,
  workload: Workload,
  instances: readonly Instance[],
  now: number,
): ReadonlyMap<string, Workload> {
  const careful = workload.row.earlier.length === 0 ? undefined : findCarefulUpdate(world, workload, instances);
  if (careful === undefined) return new Map();
  const wanted = instances.filter(({ inSpec }) => inSpec);
  const newest = wanted.flatMap(({ placements }) => placements.slice(0, 1));
  const reached = newest.filter(({ row }) => row.revision === workload.row.revision || row.stop === "updated");
  const lost = wanted.flatMap(({ active, placements: [last] }) =>
    active.length > 0 || last === undefined || reached.includes(last) ? [] : last,
  );
  if (!isUpdateHeld(world, careful, newest, reached, now)) return new Map();
  // One instance has to be the first. It may be down because its release fits on no node.
  const mayBegin = reached.length === 0 && careful.requestedAt !== undefined && !careful.isWaiting;
  return new Map(
    lost.slice(mayBegin ? 1 : 0).flatMap(({ row: { slot, revision, run } }) => {
      const template = templateAt(workload.row, revision);
      if (template === undefined) return [];
      const row = { ...workload.row, revision, run, spec: { ...workload.row.spec, template } };
      return [[slot, { ...workload, row }] as const];
    }),
  );
}

/** The request for bids names the needs of the workload's present template, so the instance brings those of its own. */
export function findPendingOfRelease(world: World, keptRelease: Workload, instance: Instance, now: number) {
  const found = findPendingInstance(world, keptRelease, instance, now);
  if (found === null || !("slot" in found)) return found;
  const claimant = { workload: keptRelease.id, slot: instance.slot, spec: keptRelease.row.spec };
  const needs = withoutFormerDrivers(world, claimant, needsIn(world, claimant.spec, keptRelease.id));
  return { ...found, keptRelease, needs: [...found.needs, ...needs] };
}

/** `reached`: the placements that have the new release, or have stopped for it. */
function isUpdateHeld(
  world: World,
  { replacementsLeft, requestedAt, healthyMs }: CarefulUpdate,
  newest: readonly Placement[],
  reached: readonly Placement[],
  now: number,
): boolean {
  if (replacementsLeft !== Infinity) return true;
  // The release of a rollback is proven. Without a ready instance, all are replaced at once.
  if (requestedAt === undefined || !newest.some((placement) => isReady(world, placement))) return false;
  return reached.length === 0 || reached.some((placement) => !isReady(world, placement) || now < placement.at + healthyMs);
}
