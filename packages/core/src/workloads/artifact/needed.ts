/** Which of the artifacts that a workload names it still needs. A machine needs the image of a volume only until that volume has data. */
import type { World } from "../../kernel/world.ts";
import { whyAgentIsUnfit } from "../../old-data/old-agent-work.ts";
import { volumes } from "../../storage/volume/state.ts";
import { artifactsOfInstances, artifactsStillNeeded } from "../spec/artifacts.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";

/** `template` is the spec's, or an earlier one that instances still run. */
export const listNeededArtifacts = (world: World, workload: string, spec: WorkloadSpec, template: Template = spec.template) =>
  artifactsOfInstances(workload, spec, template, (id) => startsWithoutImage(world, id));

/** A snapshot of a machine holds the data of all its volumes. */
export const listArtifactsOfSnapshot = (template: Template) => artifactsStillNeeded(template, () => true);

function startsWithoutImage(world: World, id: string): boolean {
  const row = world.get(volumes, id)?.row;
  if (row?.used !== true || row.wanted !== "kept") return false;
  // The data cannot be counted on while its node has never reported, as in a cluster that was made from a backup. An outdated
  // agent may wait for the image at the machine's next start.
  return whyAgentIsUnfit(world, row.node) === null;
}
