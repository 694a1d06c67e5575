/**
 * A restore of the cluster has no data, so the record of a volume that was deleted since would only wait for that data, and a rebuild would
 * fetch it. The record comes back only for a workload that the restore brings back, which would otherwise start empty.
 */
import * as Schema from "effect/Schema";
import { agents } from "../../cluster/agent/state.ts";
import { isSameHost } from "../../cluster/backup-format/node-things.ts";
import type { RestoreGoals } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { slotOf, volumeIdOf } from "../../workloads/spec/storage.ts";
import type { Desired } from "../../workloads/workload/restore.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { volumes } from "./state.ts";

const isVolumeGoal = Schema.is(Schema.Struct({ node: Schema.String, attachedTo: Schema.optionalKey(Schema.String) }));
const isWorkloadGoal = Schema.is(
  Schema.Struct({
    state: Schema.Literals(["running", "stopped"]),
    spec: Schema.Struct({ template: Schema.Struct({ volumes: Schema.Array(Schema.Struct({ name: Schema.String })) }) }),
  }),
);

export function explainKeptDeletion(world: World, id: string, goals: RestoreGoals): string | null {
  const goal = goals.get(volumes.name)?.get(id);
  if (world.get(volumes, id) !== undefined || !isVolumeGoal(goal) || goal.attachedTo !== undefined) return null;
  // A new cluster lacks every volume. Only one that had the volume's host then can have deleted it.
  const agent = world.get(agents, goal.node)?.row;
  const wanted = goals.get(agents.name)?.get(goal.node);
  if (agent === undefined || wanted === undefined || !isSameHost(agent, { wanted, isChosen: true })) return null;

  const isMounted = [...(goals.get(workloads.name) ?? [])].some(
    ([name, workload]) =>
      isWorkloadGoal(workload) &&
      (workload as Desired).spec.template.volumes.some((entry) => volumeIdOf(name, slotOf(id), entry) === id),
  );
  return isMounted ? null : "it was deleted since, and nothing that the restore brings back uses it";
}
