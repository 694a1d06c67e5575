/** What a restore would do to running workloads, and which artifacts it counts on. */
import { isDesiredArtifact } from "../artifact/restore.ts";
import type { PlannedThing } from "../backup/plan.ts";
import { isSameJson } from "../kernel/canonical-json.ts";
import type { World } from "../kernel/world.ts";
import { artifactsOf } from "../workload-spec/artifacts.ts";
import type { Desired } from "./restore.ts";
import { wantsInstances, workloads } from "./state.ts";

type Planned = Pick<PlannedThing, "noun" | "id" | "wanted">;

/** `reduced`: it loses instances. `moved`: those on nodes that no longer match go elsewhere. */
export function disruptedWorkloads(world: World, things: readonly Planned[]) {
  return things.flatMap(({ noun, id: name, wanted }) => {
    const now = noun === workloads.name ? world.get(workloads, name)?.row : undefined;
    const effect = now !== undefined && wantsInstances(now) ? effectOn(now.spec, wanted as Desired | undefined) : null;
    return effect === null ? [] : [{ name, effect }];
  });
}

function effectOn(now: Desired["spec"], then: Desired | undefined) {
  if (then?.state !== "running") return "stopped" as const;
  if (!isSameJson(now.template, then.spec.template)) return "replaced" as const;
  if (now.type !== "daemon" && then.spec.replicas < now.replicas) return "reduced" as const;
  return isSameJson(now.constraints, then.spec.constraints) ? null : ("moved" as const);
}

/** File names by digest: of the backup's artifacts, and of those that the planned workloads name. */
export function neededArtifacts(backup: readonly Planned[], planned: readonly Planned[]): ReadonlyMap<string, string> {
  const files = new Map<string, string>();
  for (const { noun, id, wanted } of backup)
    if (noun === "artifact" && isDesiredArtifact(wanted)) files.set(id, wanted.tags[0].file);
  for (const { noun, wanted } of planned) {
    if (noun !== workloads.name || wanted === undefined) continue;
    for (const { digest, name } of artifactsOf((wanted as Desired).spec.template)) files.set(digest, name);
  }
  return files;
}
