/**
 * A restore of the cluster moves no data. A node may have got another pool since the backup, and then a volume. With the pool of the
 * backup, the volume's workload could run nowhere. The same holds for a class and for labels.
 */
import * as Schema from "effect/Schema";
import { agents } from "../../cluster/agent/state.ts";
import { services } from "../../delivery/application/state.ts";
import type { Profile } from "../../kernel/labels.ts";
import type { RestoreGoals } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { matchesProfile } from "../../workloads/placement/eligibility.ts";
import { workloadsOfVolume } from "../../workloads/placement/volume-users.ts";
import { Constraints } from "../../workloads/spec/spec.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { volumes } from "./state.ts";

const WithConstraints = Schema.Struct({ spec: Schema.Struct({ constraints: Constraints }) });

export function explainKeptProfile(world: World, node: string, restored: Profile, goals: RestoreGoals): string | null {
  const present = world.get(agents, node)?.row.profile ?? restored;
  const uses = world.by(volumes, "kept", node).flatMap(({ id }) =>
    workloadsOfVolume(world, id).flatMap((workload) => {
      const constraints = findRestoredConstraints(world, workload, goals);
      return constraints === undefined ? [] : { volume: id, constraints };
    }),
  );
  const findStranded = (profile: Profile) => uses.find(({ constraints }) => !matchesProfile(world, node, profile, constraints));
  // A workload that goes back to another pool needs its node to go along.
  if (findStranded(present) !== undefined) return null;
  const stranded = findStranded(restored);
  return stranded === undefined ? null : `the workload of volume ${nameOfVolume(world, stranded.volume)} needs them`;
}

/** Undefined for a workload that the restore removes or leaves out. */
function findRestoredConstraints(world: World, id: string, goals: RestoreGoals): Constraints | undefined {
  const goal = goals.get(workloads.name)?.get(id);
  if (Schema.is(WithConstraints)(goal)) return goal.spec.constraints;
  // A release that is newer than the backup serves until its service has replaced it.
  const spec = world.get(workloads, id)?.row.spec;
  return goals.get(services.name)?.has(spec?.service ?? "") === true ? spec?.constraints : undefined;
}
