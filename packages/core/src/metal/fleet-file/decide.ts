/** All changes of a plan are one entry. */
import { supports } from "../../cluster/cluster/state.ts";
import { levelFor, refuseFeature, type Feature } from "../../kernel/features.ts";
import { declarationEvents } from "../objects/events.ts";
import { findRolloutKey } from "../objects/host-deployment.ts";
import { fileKeyOf } from "../objects/keys.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { PoolRemoved, PoolSet, type Pool } from "../../workloads/pool/events.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { ApplyFleet } from "./commands.ts";
import { specsIn, type FleetSpec } from "./kinds.ts";
import { planFleet } from "./plan.ts";
import type { Change } from "./change.ts";
import { requestRollouts } from "./rollouts.ts";

export const checkFeatureLevel = (world: World): Rejection | null =>
  !supports(world, "fleetFiles") ? refuseFeature("fleetFiles") : null;

/** Refuses objects with keys of a higher feature level than the cluster has, because its older members could not read them. */
export function checkKeyLevels(world: World, objects: FleetSpec): Rejection | null {
  const [tested] = specsIn(objects, "classes").find(([, spec]) => spec.tests !== undefined) ?? [];
  if (tested !== undefined && !supports(world, "hardwareTests")) {
    const message = `the tests of class ${tested} need feature level 7, and the cluster is below it`;
    return reject("feature_level", message, "see: aether cluster upgrade --help");
  }
  const [removing] = specsIn(objects, "classes").find(([, spec]) => spec.removeRoleBundle !== undefined) ?? [];
  if (removing !== undefined && !supports(world, "roleRemoval")) {
    const message = `remove_role_bundle of class ${removing} needs feature level 7, and the cluster is below it`;
    return reject("feature_level", message, "see: aether cluster upgrade --help");
  }
  const refuseKey = (feature: Feature, object: string, key: string | undefined): readonly Rejection[] => {
    if (key === undefined || supports(world, feature)) return [];
    const message = `this ${fileKeyOf(key)} of ${object} needs feature level ${levelFor(feature)}, and the cluster is below it`;
    return [reject("feature_level", message, "see: aether cluster upgrade --help")];
  };
  const findRebalanceKey = (spec: object) => Object.keys(spec).find((key) => key.startsWith("rebalance"));
  const refusals = [
    ...specsIn(objects, "hostDeployments").flatMap(([name, spec]) =>
      refuseKey("rollouts", `host-deployment ${name}`, findRolloutKey(spec)),
    ),
    ...specsIn(objects, "classes").flatMap(([name, spec]) =>
      refuseKey("roleBundles", `class ${name}`, spec.roleBundle && "roleBundle"),
    ),
    ...specsIn(objects, "pools").flatMap(([name, spec]) => refuseKey("rebalancing", `pool ${name}`, findRebalanceKey(spec))),
  ];
  return refusals[0] ?? null;
}

export const fleetRules = [
  ApplyFleet.decidedBy((world, { objects, prune, revision, rollOut }, context) => {
    const refusal = checkFeatureLevel(world) ?? checkKeyLevels(world, objects) ?? actorRefusal(world, context);
    if (refusal !== null) return refusal;
    const plan = planFleet(world, objects, prune);
    const [fault] = plan.faults;
    if (fault !== undefined) return reject("conflict", fault.message, fault.hint);
    if (plan.changes.length > 0 && plan.revision !== revision)
      return reject(
        "stale",
        `the plan is no longer that of revision ${revision}: the cluster or the files have changed`,
        "plan again: aether apply FILE --dry-run",
      );
    const declared = plan.changes.map((change) => changeToEvent(change, `${context.actor.role}:${context.actor.name}`));
    return { events: [...declared, ...(rollOut === true ? requestRollouts(world, plan.changes) : [])] };
  }),
];

export function changeToEvent({ kind, name, after }: Omit<Change, "before">, by: string): DomainEvent {
  if (kind === "pools") return after === null ? PoolRemoved.of(name, {}) : PoolSet.of(name, { pool: after as Pool });
  const { declared, removed } = declarationEvents[kind];
  return after === null ? removed.of(name, {}) : declared.of(name, { spec: after as never, by });
}
