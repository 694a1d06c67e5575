/** What an instance writes outside its volumes. Agents load this file, so it imports nothing of Effect. */
import type { Template, WorkloadSpec } from "./spec.ts";

export type OwnFiles = "container" | "root-disk";

/** Whether the machine has a root disk that is no volume. */
export const hasScratchRoot = ({ vm, image, volumes, resources }: Template): boolean =>
  vm !== undefined &&
  (image !== undefined || (vm.cdrom !== undefined && resources.diskBytes > 0)) &&
  volumes.every(({ path }) => path !== "/");

/** Whether the machine's root disk ends with each placement. */
export const hasTemporaryRoot = ({ type, rootDisk, template }: WorkloadSpec): boolean =>
  hasScratchRoot(template) && (type === "job" || rootDisk === "temporary");

/** What a node can hand from one placement of an instance to the next. Each run of a job begins from its image. */
export function ownFilesOf({ type, template }: Pick<WorkloadSpec, "type" | "template">): OwnFiles | undefined {
  if (type === "job") return undefined;
  if (template.kind === "container") return "container";
  return hasScratchRoot(template) ? "root-disk" : undefined;
}
