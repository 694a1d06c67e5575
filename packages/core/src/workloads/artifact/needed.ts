/** Which of the artifacts that a workload names it still needs. A machine needs the image of a volume only until that volume has data. */
import { agentSupports } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { artifactsOf, artifactsOfInstances, artifactsStillNeeded } from "../spec/artifacts.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";

/** `template` is the spec's, or an earlier one that instances still run. */
export const listNeededArtifacts = (world: World, workload: string, spec: WorkloadSpec, template: Template = spec.template) =>
  artifactsOfInstances(workload, spec, template, (id) => startsWithoutImage(world, id));

/** A snapshot of a machine holds the data of all its volumes. */
export const listArtifactsOfSnapshot = (world: World, template: Template) =>
  supports(world, "releasedImages") ? artifactsStillNeeded(template, () => true) : artifactsOf(template);

function startsWithoutImage(world: World, id: string): boolean {
  const row = world.get(volumes, id)?.row;
  return (
    row?.used === true &&
    row.wanted === "kept" &&
    supports(world, "releasedImages") &&
    agentSupports(world, row.node, "releasedImages")
  );
}
