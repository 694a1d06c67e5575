/**
 * Whether a restore of the cluster undoes the rename of an application that its backup has as removed. It does so for all volumes or for
 * none. Under two names, the next deployment would find only some of them, and start the others empty.
 */
import * as Schema from "effect/Schema";
import { services } from "../../delivery/application/state.ts";
import type { RestoreGoals } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { volumes, writerOf, type Volume } from "../../storage/volume/state.ts";
import { workloads } from "../workload/state.ts";
import { listDataOwnerNames, listVolumesIn, type Application } from "./application-names.ts";

const optionalText = Schema.optionalKey(Schema.String);
const isServiceGoal = Schema.is(Schema.Struct({ application: Schema.String, removing: Schema.optionalKey(Schema.Boolean) }));
const isJobGoal = Schema.is(Schema.Struct({ spec: Schema.Struct({ application: Schema.String }) }));
const isVolumeGoal = Schema.is(
  Schema.Struct({
    keptFor: Schema.String,
    shortName: optionalText,
    workload: optionalText,
    deleted: Schema.optionalKey(Schema.Never),
  }),
);

/** `earlier` is the name that the backup has for one of the application's volumes or jobs. */
export function keepsPresentName(world: World, application: Application, earlier: string, goals: RestoreGoals): boolean {
  if (earlier === application.name || bringsServiceBack(goals, earlier)) return false;
  if (!listDataOwnerNames(world, application.name, application.tenant).includes(earlier)) return false;
  return listVolumesIn(world, application).some((volume) => findRestoredOwner(volume, goals) !== earlier);
}

function bringsServiceBack(goals: RestoreGoals, application: string): boolean {
  const ofServices = [...(goals.get(services.name)?.values() ?? [])];
  return ofServices.some((goal) => isServiceGoal(goal) && goal.application === application && goal.removing !== true);
}

/** Undefined for a volume that was made since the backup, also under the id of a deleted one. */
function findRestoredOwner(volume: Volume, goals: RestoreGoals): string | undefined {
  const { id, row } = volume;
  // A job's volume has no record of its own, and follows the job's spec.
  if (row.keptFor === undefined) {
    const job = goals.get(workloads.name)?.get(writerOf(volume));
    return isJobGoal(job) ? job.spec.application : undefined;
  }
  const goal = goals.get(volumes.name)?.get(id);
  return isVolumeGoal(goal) && goal.shortName === row.shortName && goal.workload === row.workload ? goal.keptFor : undefined;
}
