/** From an object of a file to its stored form. The command, a git source and the dashboard's plan each pin in their own way. */
import type { ParsedScaling } from "@aether/core/internal/delivery/blueprint/scaling";
import type { ScalingPolicy } from "@aether/core/internal/delivery/scaling/policy";
import type { FileObject } from "@aether/core/internal/sources/file/read";
import type { DeclaredObject } from "@aether/core/internal/sources/object/object";
import { featureLevelOf } from "@aether/core/internal/cluster/cluster/state";
import type { Identity } from "@aether/core/internal/kernel/event";
import type { World } from "@aether/core/internal/kernel/world";
import { visibleWorkload } from "@aether/core/internal/workloads/scheduler/tenant-visibility";
import { fitToCluster, hasMachineDisks, type ClusterFacts } from "@aether/core/internal/workloads/file/machine-disks";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";

/** One part after the other, since pinning may build or upload. `at`: the workload's place in `workloads`. */
export async function pinObject(
  { kind, name, workloads, scalings, build }: FileObject,
  pinWorkload: (workload: ParsedWorkload, at: number) => Promise<WorkloadSpec>,
  pinPolicy: (scaling: ParsedScaling) => Promise<ScalingPolicy>,
  readCluster: (workload: string) => ClusterFacts | Promise<ClusterFacts>,
): Promise<DeclaredObject> {
  const specs = new Map<ParsedWorkload, WorkloadSpec>();
  const policies = new Map<ParsedScaling, ScalingPolicy>();
  for (const [at, workload] of workloads.entries()) {
    const isMachine = kind === "workload" && hasMachineDisks(workload.file);
    specs.set(workload, await pinWorkload(isMachine ? fitToCluster(workload, await readCluster(name)) : workload, at));
  }
  for (const scaling of scalings) policies.set(scaling, await pinPolicy(scaling));
  const spec = build({ spec: (each) => specs.get(each) as WorkloadSpec, policy: (each) => policies.get(each) as ScalingPolicy });
  return { kind, name, spec };
}

export const readClusterFacts = (world: World, caller: Identity, workload: string): ClusterFacts => ({
  featureLevel: featureLevelOf(world),
  existing: visibleWorkload(world, caller, workload)?.row.spec,
});

/** Falls back to the image that the workload has, if the file or the artifact is gone. */
export const orKnownImage = <Pin>(pinning: Promise<Pin>, known: Pin | undefined): Promise<Pin> =>
  known === undefined ? pinning : pinning.catch(() => known);
