/** Each `aether deploy` loads this file, so it imports no table and no rule. */
import type { DeclaredApplication } from "../../delivery/blueprint/write.ts";
import { artifactsOf } from "../../workloads/spec/artifacts.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import type { DeclaredObject } from "./object.ts";

export type Artifact = { readonly digest: string; readonly name: string };

/** Of a workload or an application whose spec is valid. */
export function artifactsIn({ kind, spec }: DeclaredObject): readonly Artifact[] {
  if (kind === "workload") return artifactsOf((spec as WorkloadSpec).template);
  if (kind !== "application") return [];
  const { services, jobs = [] } = spec as DeclaredApplication;
  const specs = [...services.map(({ content }) => content), ...jobs].flatMap((each) => artifactsOf(each.spec.template));
  return [...specs, ...services.flatMap(({ settings }) => settings.scaling?.model ?? [])];
}
