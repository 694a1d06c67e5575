/** Runs `reviewDrbd` on the volumes with several copies that a change may concern. */
import { agents } from "../../cluster/agent/state.ts";
import { generations } from "../../cluster/generation/state.ts";
import { fences } from "../../fencing/fence/state.ts";
import { changedIds, type Controller, type Wakeup } from "../../kernel/controller.ts";
import type { World } from "../../kernel/world.ts";
import { migrations } from "../../migration/vm/state.ts";
import { placements, workloadOf } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { parentOf, volumeJobs } from "../job/state.ts";
import { volumes, type Volume } from "../volume/state.ts";
import { ReviewDrbd } from "./commands.ts";
import { reviewDrbd } from "./review.ts";

export const drbdController: Controller = {
  name: "drbd",
  // Late for `class`, `cluster`, `node`, `node-role`, `node-system`, `operation-target`, `pool`: `findRival` reads them to tell whether a
  // node that claims a volume could run its workload.
  watches: [volumes, agents, fences, placements, workloads, migrations, volumeJobs, generations].map(({ name }) => name),
  reconcile(world, wakeup) {
    if (world.countBy(volumes, "is", "drbd") === 0) return [];
    const concerned = new Map(findConcerned(world, wakeup).map((volume) => [volume.id, volume]));
    return [...concerned].flatMap(([id, volume]) => (reviewDrbd(world, volume).length > 0 ? ReviewDrbd.of(id, {}) : []));
  },
};

function findConcerned(world: World, wakeup: Wakeup): readonly Volume[] {
  const changed = (...tables: readonly { readonly name: string }[]) => tables.flatMap(({ name }) => changedIds(wakeup, name));
  if (wakeup.sweep || changed(generations).length > 0) return world.by(volumes, "is", "drbd");
  const writers = new Set([...changed(workloads), ...changed(placements).map(workloadOf)]);
  return [
    ...[...changed(volumes), ...changed(volumeJobs).map(parentOf)].flatMap((id) => world.get(volumes, id) ?? []),
    ...changed(agents, fences).flatMap((node) => world.by(volumes, "is", `drbd/on/${node}`)),
    ...[...writers].flatMap((workload) => world.by(volumes, "workload", workload)),
    ...(changed(migrations).length > 0 ? world.by(volumes, "is", "drbd/two-primaries") : []),
  ];
}
