/** Gives a blueprint's machines their drivers and their grace, by the rule of workloads/file/machine-disks.ts. */
import {
  dependsOnCluster,
  hasDefaultRootSize,
  withMachineDefaults,
  type ClusterFacts,
} from "../../workloads/file/machine-disks.ts";
import type { ParsedWorkload } from "../../workloads/file/parse.ts";
import { joinFullName } from "../../workloads/names/names.ts";
import type { Blueprint } from "./parse.ts";
import type { ParsedService } from "./service.ts";

/** `workload` is an id, or a full name such as `shop/db`. */
export type ReadCluster = (workload: string) => ClusterFacts | Promise<ClusterFacts>;

type Part = Pick<ParsedService, "name" | "renamedFrom" | "mounts" | "workload">;

/** `part` is a service or a job. The result has its full name. */
export async function fitPart(blueprint: Blueprint, part: Part, readCluster: ReadCluster): Promise<ParsedWorkload> {
  const { mounts = [] } = part;
  const workload = { ...part.workload, name: joinFullName(blueprint.name, part.name) };
  if (!dependsOnCluster(workload.file)) return workload;
  const mounted = mounts.map(({ name }) => name);
  const file = withMachineDefaults(workload.file, await findPart(blueprint, part, readCluster), mounted);
  return { ...workload, file, hasDefaultRootSize: hasDefaultRootSize(workload.file, file) };
}

/** The machine may still have the names from before a rename. */
async function findPart({ name, renames }: Blueprint, part: Part, readCluster: ReadCluster): Promise<ClusterFacts> {
  for (const application of [name, renames?.application ?? []].flat()) {
    for (const shortName of [part.name, part.renamedFrom ?? []].flat()) {
      const facts = await readCluster(joinFullName(application, shortName));
      if (facts.existing !== undefined) return facts;
    }
  }
  // A removed service may have left no record of its application, and then finds its volumes again by its id.
  const namesake = await readCluster(part.name);
  return namesake.isRemoved === true ? namesake : { featureLevel: namesake.featureLevel, existing: undefined };
}
