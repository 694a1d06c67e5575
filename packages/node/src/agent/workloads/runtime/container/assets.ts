/** A container's assets: copies of artifacts in the task's folder, which the engine shows read-only. */
import { existsSync } from "node:fs";
import { chmod, constants, copyFile, mkdir, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isPackedFolder } from "@aether/core/internal/workloads/spec/archives";
import { UnfitArchive } from "../../archive/entries.ts";
import { removeTree } from "../remove-tree.ts";
import type { Task } from "../runtime.ts";
import { runTool } from "../tool.ts";

const assetsFolder = ({ folder }: Task): string => join(folder, "assets");
export const assetPath = (task: Task, at: number): string => join(assetsFolder(task), String(at));

/** Before the first start. It begins again after a crash. They are copies, because podman gives each an SELinux label of its container. */
export async function prepareAssets(task: Task, signal?: AbortSignal): Promise<void> {
  const { assets } = task.template.container ?? {};
  if (assets === undefined) return;
  await removeTree(assetsFolder(task));
  await mkdir(assetsFolder(task));
  for (const [at, { file, path, mode }] of assets.entries()) {
    const source = task.artifacts[file.digest] ?? "";
    const copy = assetPath(task, at);
    if (isPackedFolder(file.name)) {
      await mkdir(copy);
      const { unpack } = await import("../../archive/unpack.ts");
      await unpack(source, copy, signal, (await stat(source)).size).catch((error: unknown) => {
        throw error instanceof UnfitArchive ? new Error(`cannot unpack ${file.name}: it ${error.message}`) : error;
      });
      await makeMountPoints(task, path, copy);
    } else await copyFile(source, copy, constants.COPYFILE_FICLONE);
    await chmod(copy, isPackedFolder(file.name) ? 0o755 : mode);
  }
  await runTool("sync", ["-f", assetsFolder(task)]);
}

/** For what is mounted below `top`, where the engine cannot write. No link of an unpacked folder leads out of it. */
async function makeMountPoints({ template }: Task, top: string, copy: string): Promise<void> {
  const { files, volumes, mounts, container: { assets = [], tmpfs = [], volumeMounts = [] } = {} } = template;
  const points = [
    ...volumeMounts.map(({ path, fileMode }) => ({ path, isFolder: fileMode === undefined })),
    ...files.map(({ path }) => ({ path, isFolder: false })),
    ...assets.map(({ path, file }) => ({ path, isFolder: isPackedFolder(file.name) })),
    ...[...volumes, ...mounts, ...tmpfs].map(({ path }) => ({ path, isFolder: true })),
  ];
  for (const { path, isFolder } of points.filter((point) => point.path.startsWith(`${top}/`))) {
    const place = join(copy, path.slice(top.length));
    if (existsSync(place)) continue;
    await makeFolder(isFolder ? place : dirname(place));
    if (!isFolder) await writeFile(place, "", { flag: "wx" });
  }
}

/** Whatever the agent's umask is, the container's user must pass. */
async function makeFolder(path: string): Promise<void> {
  if (existsSync(path)) return;
  await makeFolder(dirname(path));
  await mkdir(path);
  await chmod(path, 0o755);
}
