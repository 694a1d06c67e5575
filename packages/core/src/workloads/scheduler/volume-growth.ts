/** The room that a successor holds for its instance's new and growing volumes. Without it, two instances could stop for the same room. */
import type { World } from "../../kernel/world.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import type { VolumeUse } from "../spec/storage.ts";
import type { SuccessorRow } from "../successor/state.ts";
import { workloads } from "../workload/state.ts";
import { volumeDemand, type Claimant } from "./volume-claims.ts";

/** Undefined if nothing grows. A volume with several users is left out, because each of them would hold its growth again. */
export function computeVolumeGrowth(world: World, claimant: Claimant): SuccessorRow["volumeGrowth"] {
  const { spec } = claimant;
  const volumes = spec.template.volumes.filter((entry) => !hasSeveralUsers(world, spec, entry));
  const soleUser = { ...claimant, spec: { ...spec, template: { ...spec.template, volumes } } };
  const { diskBytes: nodeBytes, pooled: pools } = volumeDemand(world, soleUser, "node");
  const tenantBytes = volumeDemand(world, soleUser, "tenant").diskBytes;
  const amounts = [nodeBytes, tenantBytes, ...Object.values(pools ?? {})];
  if (amounts.every((bytes) => bytes === 0)) return undefined;
  return { nodeBytes, ...(pools && { pools }), tenantBytes };
}

function hasSeveralUsers(world: World, { replicas }: WorkloadSpec, { ofApplication }: VolumeUse): boolean {
  if (ofApplication?.id === undefined) return false;
  return replicas > 1 || world.countBy(workloads, "applicationVolume", ofApplication.id) > 1;
}
