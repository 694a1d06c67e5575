/** Which of Aether's machines this is. */
import { readFile } from "node:fs/promises";
import type { KubeClient } from "../../kube/client.ts";
import { topologyKeys } from "../protocol/names.ts";

export interface Machine {
  /** Such as "worker.0". */
  readonly instance: string;
  /** Of Aether. */
  readonly node: string;
}

const nodes = { apiVersion: "v1", kind: "Node", plural: "nodes" };

/** From SMBIOS, where the agent has put it at the boot. Undefined on any other computer. */
export async function readChassis(): Promise<Machine | undefined> {
  const read = async (name: string) => (await readFile(`/sys/class/dmi/id/chassis_${name}`, "utf8")).trim();
  if ((await read("vendor").catch(() => "")) !== "Aether") return undefined;
  return { instance: await read("asset_tag"), node: await read("serial") };
}

/**
 * The kubelet refuses a driver whose topology differs from the Node's labels, and no volume could be mounted then. So a machine that has
 * booted on another node keeps its label. The controller asks Aether where it is.
 */
export async function withLabelledNode(machine: Machine, kube: KubeClient, name: string): Promise<Machine> {
  const labels = (await kube.get(nodes, { name }))?.metadata.labels;
  return { ...machine, node: labels?.[topologyKeys.node] ?? machine.node };
}
