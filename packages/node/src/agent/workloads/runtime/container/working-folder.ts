/** Docker makes a working folder that the image lacks. podman refuses to start, so the folder becomes a volume that ends with the container. */
import { join } from "node:path";
import type { Inputs, Task } from "../runtime.ts";
import { listBinds } from "./binds.ts";
import { plainlyLacksFolder } from "./filling/image-files.ts";
import { csvField } from "./podman.ts";

export async function workingFolderOptions(task: Task, inputs: Inputs, imageId: string): Promise<readonly string[]> {
  const { workingDir, tmpfs = [], readOnlyRoot } = task.template.container ?? {};
  if (workingDir === undefined) return [];
  // Within a mount podman makes the folder itself, and a volume would hide the mount's data.
  const mounted = [...listBinds(task, inputs), ...tmpfs].map(({ path }) => path);
  if ([...mounted, "/dev", "/proc", "/sys"].some((path) => join(workingDir, "/").startsWith(join(path, "/")))) return [];
  // Through a link the folder may lie within a mount too. In doubt podman decides.
  if (!(await plainlyLacksFolder(imageId, workingDir, mounted).catch(() => false))) return [];
  return [`--mount=type=volume,${csvField(`target=${workingDir}`)}${readOnlyRoot ? ",ro=true" : ""}`];
}
