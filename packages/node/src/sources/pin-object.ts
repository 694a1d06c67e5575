/** From an object of a file to its stored form. The command, a git source and the dashboard's plan each pin in their own way. */
import type { ParsedScaling } from "@aether/core/internal/delivery/blueprint/scaling";
import type { ScalingPolicy } from "@aether/core/internal/delivery/scaling/policy";
import type { FileObject } from "@aether/core/internal/sources/file/read";
import type { DeclaredObject } from "@aether/core/internal/sources/object/object";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";

/** One part after the other, since pinning may build or upload. `at`: the workload's place in `workloads`. */
export async function pinObject(
  { kind, name, workloads, scalings, build }: FileObject,
  pinWorkload: (workload: ParsedWorkload, at: number) => Promise<WorkloadSpec>,
  pinPolicy: (scaling: ParsedScaling) => Promise<ScalingPolicy>,
): Promise<DeclaredObject> {
  const specs = new Map<ParsedWorkload, WorkloadSpec>();
  const policies = new Map<ParsedScaling, ScalingPolicy>();
  for (const [at, workload] of workloads.entries()) specs.set(workload, await pinWorkload(workload, at));
  for (const scaling of scalings) policies.set(scaling, await pinPolicy(scaling));
  const spec = build({ spec: (each) => specs.get(each) as WorkloadSpec, policy: (each) => policies.get(each) as ScalingPolicy });
  return { kind, name, spec };
}
