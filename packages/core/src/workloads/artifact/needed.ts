/** Which of the artifacts that a workload names it still needs. A machine needs the image of a volume only until that volume has data. */
import { agentLevelOf } from "../../cluster/agent/state.ts";
import { featureLevelOf } from "../../cluster/cluster/state.ts";
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { artifactsOf, artifactsOfInstances, artifactsStillNeeded } from "../spec/artifacts.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";

/** An agent before this level fetches the image for each start. */
const level = 7;

/** `template` is the spec's, or an earlier one that instances still run. */
export const listNeededArtifacts = (world: World, workload: string, spec: WorkloadSpec, template: Template = spec.template) =>
  artifactsOfInstances(workload, spec, template, (id) => startsWithoutImage(world, id));

/** A snapshot of a machine holds the data of all its volumes. */
export const listArtifactsOfSnapshot = (world: World, template: Template) =>
  featureLevelOf(world) < level ? artifactsOf(template) : artifactsStillNeeded(template, () => true);

function startsWithoutImage(world: World, id: string): boolean {
  const row = world.get(volumes, id)?.row;
  return row?.used === true && row.wanted === "kept" && featureLevelOf(world) >= level && agentLevelOf(world, row.node) >= level;
}
