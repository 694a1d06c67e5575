/** Tells the cluster autoscaler what a template's machines have, so that it can scale a MachineDeployment from zero. */
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { parseSpec } from "../deployment/workload-spec.ts";
import type { AetherMachineTemplate } from "../kinds/provider.ts";
import type { Pass } from "../reconcile/controller.ts";
import { Interruption } from "../reconcile/outcome.ts";

export async function reconcileTemplate(pass: Pass<AetherMachineTemplate>): Promise<undefined> {
  const { virtualMachine } = pass.object.spec.template.spec;
  if (virtualMachine === undefined) return;
  const { rootVolume: _root, ...spec } = virtualMachine;
  try {
    const { cpuMillis, memoryBytes } = toSpec(parseSpec(spec, { name: "template", userData: "" }).file, {}).template.resources;
    // A guest has whole processors.
    const capacity = { cpu: String(Math.ceil(cpuMillis / 1_000)), memory: `${Math.floor(memoryBytes / 2 ** 20)}Mi` };
    await pass.writeStatus({ capacity, nodeInfo: { architecture: "amd64", operatingSystem: "linux" } });
  } catch (error) {
    // A template has no conditions. Its machines report what is wrong with it.
    if (!(error instanceof Interruption)) throw error;
  }
}
