/** From an object of a file to its stored form. The command, a git source and the dashboard's plan each pin in their own way. */
import type { ReadCluster } from "@aether/core/internal/delivery/blueprint/machine-disks";
import type { ParsedScaling } from "@aether/core/internal/delivery/blueprint/scaling";
import type { ScalingPolicy } from "@aether/core/internal/delivery/scaling/policy";
import type { FileObject } from "@aether/core/internal/sources/file/read";
import type { DeclaredObject } from "@aether/core/internal/sources/object/object";
import { featureLevelOf } from "@aether/core/internal/cluster/cluster/state";
import type { Identity } from "@aether/core/internal/kernel/event";
import type { World } from "@aether/core/internal/kernel/world";
import { resolveName } from "@aether/core/internal/workloads/names/resolve";
import { visibleWorkload } from "@aether/core/internal/workloads/tenant/tenant-visibility";
import { fitToCluster, dependsOnCluster, type ClusterFacts } from "@aether/core/internal/workloads/file/machine-disks";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import { fitBackupToLevel } from "@aether/core/internal/workloads/spec/backup-keys";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { withVolumesRequired } from "@aether/core/internal/workloads/spec/required-volumes";

/** One part after the other, since pinning may build or upload. `at`: the workload's place in `workloads`. */
export async function pinObject(
  { kind, name, workloads, scalings, fit, build }: FileObject,
  pinWorkload: (workload: ParsedWorkload, at: number) => Promise<WorkloadSpec>,
  pinPolicy: (scaling: ParsedScaling) => Promise<ScalingPolicy>,
  readCluster: ReadCluster,
): Promise<DeclaredObject> {
  const specs = new Map<ParsedWorkload, WorkloadSpec>();
  const policies = new Map<ParsedScaling, ScalingPolicy>();
  for (const [at, workload] of workloads.entries()) {
    const isMachine = kind === "workload" && dependsOnCluster(workload.file);
    const fitted = isMachine ? fitToCluster(workload, await readCluster(name)) : await fit?.(at, readCluster);
    const readLevel = async () => (await readCluster(name)).featureLevel;
    const pinned = await withVolumesRequired(await pinWorkload(fitted ?? workload, at), workload.file, readLevel);
    specs.set(workload, pinned.backup === undefined ? pinned : fitBackupToLevel(pinned, await readLevel()));
  }
  for (const scaling of scalings) policies.set(scaling, await pinPolicy(scaling));
  const spec = build({ spec: (each) => specs.get(each) as WorkloadSpec, policy: (each) => policies.get(each) as ScalingPolicy });
  return { kind, name, spec };
}

export function readClusterFacts(world: World, caller: Identity, workload: string): ClusterFacts {
  const id = workload.includes("/") ? resolveName(world, caller, workload, "workload")[0]?.id : workload;
  const row = id === undefined ? undefined : visibleWorkload(world, caller, id)?.row;
  return { featureLevel: featureLevelOf(world), existing: row?.spec, isRemoved: row?.wanted === "removed" };
}

/** Falls back to the image that the workload has, if the file or the artifact is gone. */
export const orKnownImage = <Pin>(pinning: Promise<Pin>, known: Pin | undefined): Promise<Pin> =>
  known === undefined ? pinning : pinning.catch(() => known);
