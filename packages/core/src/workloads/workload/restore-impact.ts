/** What a restore would do to running workloads, and which artifacts it counts on. */
import { agents } from "../../cluster/agent/state.ts";
import { isDesiredArtifact } from "../artifact/restore.ts";
import type { PlannedThing } from "../../cluster/backup-format/plan.ts";
import { nodeClasses } from "../../metal/objects/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { World } from "../../kernel/world.ts";
import { artifactsOfInstances } from "../spec/artifacts.ts";
import { placements } from "../placement/state.ts";
import type { Desired } from "./restore.ts";
import { wantsInstances, workloads, type WorkloadRow } from "./state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { artifacts } from "../artifact/state.ts";

type Planned = Pick<PlannedThing, "noun" | "id" | "wanted">;

/** `reduced`: it loses instances. `moved`: those on nodes that no longer match go elsewhere. */
export function disruptedWorkloads(world: World, things: readonly Planned[]) {
  const disrupted = things.flatMap(({ noun, id: name, wanted }) => {
    const now = noun === workloads.name ? world.get(workloads, name)?.row : undefined;
    const effect = now?.wanted === "running" ? effectOn(now, wanted as Desired | undefined) : null;
    return effect === null ? [] : [{ name, effect }];
  });
  const named = new Set(disrupted.map(({ name }) => name));
  return [
    ...disrupted,
    ...[...idledWorkloads(world, things)].filter((name) => !named.has(name)).map((name) => ({ name, effect: "moved" as const })),
  ];
}

/** The workloads on nodes whose class would run no workloads after the restore. */
function idledWorkloads(world: World, things: readonly Planned[]): ReadonlySet<string> {
  const isIdle = ({ noun, wanted }: Planned) =>
    noun === nodeClasses.name && (wanted as { spec?: { runsWorkloads?: boolean } } | undefined)?.spec?.runsWorkloads === false;
  const idle = new Set(things.filter(isIdle).map(({ id }) => id));
  const nodes = idle.size === 0 ? [] : world.by(agents, "standing", "active").filter(({ row }) => idle.has(row.profile.class));
  return new Set(nodes.flatMap(({ id }) => world.by(placements, "node", id).map(({ row }) => row.workload)));
}

function effectOn(row: WorkloadRow, then: Desired | undefined) {
  const now = row.spec;
  if (then?.state !== "running") return wantsInstances(row) || now.schedule !== undefined ? ("stopped" as const) : null;
  if (!wantsInstances(row)) return null;
  if (!isSameJson(now.template, then.spec.template)) return "replaced" as const;
  if (now.type !== "daemon" && then.spec.replicas < now.replicas) return "reduced" as const;
  return isSameJson(now.constraints, then.spec.constraints) ? null : ("moved" as const);
}

/** The used volumes that the backup has and the cluster lacks. A plan also lists a volume that only goes back to an earlier name. */
export const missingVolumes = (world: World, things: readonly Planned[]): readonly string[] =>
  listUsedVolumes(things).filter((id) => world.get(volumes, id)?.row.used !== true);

const listUsedVolumes = (things: readonly Planned[]): readonly string[] =>
  things.flatMap(({ noun, id, wanted }) =>
    noun === volumes.name && (wanted as { used: boolean } | undefined)?.used === true ? [id] : [],
  );

/** File names by digest: of the backup's artifacts, and of those that the planned workloads name. */
export function neededArtifacts(backup: readonly Planned[], planned: readonly Planned[]): ReadonlyMap<string, string> {
  const files = new Map<string, string>();
  for (const { noun, id, wanted } of backup)
    if (noun === artifacts.name && isDesiredArtifact(wanted)) files.set(id, wanted.tags[0].file);
  // A machine whose volumes had data gets them from their own backups, and the cluster may have released their images.
  const usedVolumes = new Set(listUsedVolumes(backup));
  for (const { noun, id, wanted } of planned) {
    if (noun !== workloads.name || wanted === undefined) continue;
    const { spec } = wanted as Desired;
    for (const { digest, name } of artifactsOfInstances(id, spec, spec.template, (volume) => usedVolumes.has(volume)))
      files.set(digest, name);
  }
  return files;
}
