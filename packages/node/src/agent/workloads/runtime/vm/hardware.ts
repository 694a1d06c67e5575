/** What a machine is made of, under either engine. */
import { hash } from "node:crypto";
import type { Task } from "../runtime.ts";

export const MiB = 2 ** 20;
/** In the run folder, which only the agent's user can enter. It speaks RFB without a password. */
export const screenSocket = "screen";

export const instanceName = ({ workload, slot }: Task): string => `${workload}.${slot}`;
/** For SMBIOS. Like the MAC addresses it is the same on every node, and another in a clone. Version 8 of RFC 9562 leaves its bits to us. */
const machineUuid = (task: Task): string =>
  hash("sha256", `${instanceName(task)} uuid`).replace(/(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/, "$1-$2-8$3-8$4-$5");
/** The chassis tells the guest its instance, and the node on which it has booted. Neither name holds a comma. */
export const identityOptions = (task: Task, node: string): string[] => [
  "-uuid",
  machineUuid(task),
  "-smbios",
  `type=3,manufacturer=Aether,asset=${instanceName(task)},serial=${node}`,
];
export const cpuCount = ({ template }: Task): number => Math.max(1, Math.ceil(template.resources.cpuMillis / 1000));
export const memoryMiB = ({ template }: Task): number => Math.ceil(template.resources.memoryBytes / MiB);

export function artifactPath(task: Task, { digest, name }: { readonly digest: string; readonly name: string }): string {
  const path = task.artifacts[digest];
  if (path === undefined) throw new Error(`the artifact ${name} is not on this node`);
  return path;
}

export const portForwards = ({ template, ports }: Task): { protocol: "tcp" | "udp"; from: number; to: number }[] =>
  template.ports.flatMap(({ name, protocol, to }) => {
    const from = ports[name];
    return from === undefined ? [] : [{ protocol: protocol === "udp" ? "udp" : "tcp", from, to: to ?? from }];
  });

/** The user's arguments come last, so they win. `ds=nocloud` keeps cloud-init from looking for a metadata service. */
export function kernelArguments({ template: { image, vm, volumes } }: Task, ofEngine: readonly string[]): string {
  const hasRoot = image !== undefined || volumes.some(({ path }) => path === "/");
  const root = hasRoot ? [`root=/dev/${vm?.diskBus === undefined ? "vda" : "sda"}`, "rw"] : [];
  return ["console=ttyS0", "quiet", "panic=-1", "ds=nocloud", ...root, ...ofEngine, vm?.kernelArgs ?? ""].join(" ").trim();
}
