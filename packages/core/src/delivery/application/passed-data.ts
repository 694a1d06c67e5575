/** Tells of data that a new service or job might have been meant to continue, and that it does not get because it is another's. */
import type { World } from "../../kernel/world.ts";
import { ownerOfVolume } from "../../storage/consent/volume.ts";
import { volumes, writerOf, type Volume } from "../../storage/volume/state.ts";
import { fullNameOf, joinFullName, scopedNameOf } from "../../workloads/names/names.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import type { BoundBlueprint } from "./bind-blueprint.ts";
import { volumesUnder } from "./choose-ids.ts";

export function passedDataWarnings(world: World, { services: declared, jobs = [] }: BoundBlueprint): readonly string[] {
  const all = [
    ...declared.map(({ name: id, shortName, content }) => ({ id, shortName, spec: content.spec })),
    ...jobs.map(({ name: id, spec }) => ({ id, shortName: spec.shortName, spec })),
  ];
  return all.flatMap(({ id, shortName, spec }) => {
    const isFirstStart = scopedNameOf(world, id) === undefined && world.countBy(volumes, "workload", id) === 0;
    const passed = shortName !== undefined && isFirstStart ? findPassed(world, shortName, spec) : undefined;
    if (passed === undefined) return [];
    const writer = writerOf(passed);
    const { keptFor, keptAs = writer } = passed.row;
    const source = keptFor === undefined ? fullNameOf(world, writer) : joinFullName(keptFor, keptAs);
    return (
      `${shortName} starts with an empty volume. The data in ${passed.id} is kept for the ${ownerOfVolume(world, passed) ?? "cluster"}; ` +
      `to take it over, give the volume: from = "${source}"`
    );
  });
}

/** A volume of the same name that nothing runs with any more. Those of a running namesake are plainly its own. */
function findPassed(world: World, name: string, { tenant, template }: WorkloadSpec): Volume | undefined {
  const own = template.volumes.filter(({ from, volume }) => (from ?? volume) === undefined);
  return volumesUnder(world, name).find((volume) => {
    const { id, row } = volume;
    const wanted = world.get(workloads, writerOf(volume))?.row.wanted ?? "removed";
    const isLeft = row.used && row.wanted === "kept" && isRemoved(wanted);
    return isLeft && row.tenant === (tenant ?? null) && own.some((entry) => id.endsWith(`.${entry.name}`));
  });
}
