/**
 * The files and folders of a volume that a container mounts by `subpath`. An engine opens a mount's source by its path, and would follow a link
 * that another container has put there since any check. So the agent opens the part past no link, and mounts it in the task's folder, which
 * no container can change. The engine gets that path. Kubernetes does the same since CVE-2017-1002101.
 */
import { existsSync } from "node:fs";
import { constants, mkdir, open, readdir, writeFile, type FileHandle } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { isReader } from "@aether/core/internal/workloads/spec/storage";
import { removeTree } from "../../remove-tree.ts";
import type { Task } from "../../runtime.ts";
import { runTool } from "../../tool.ts";
import { writeNewFile } from "./first-fill.ts";
import { ifErrno, OpenFolder } from "./open-folder.ts";

type Part = NonNullable<NonNullable<Task["template"]["container"]>["volumeMounts"]>[number];

const mountSource = embed(import.meta.url, "./mount-part.sh");
const unmountSource = embed(import.meta.url, "./unmount-parts.sh");
/** O_PATH of open(2), which Node does not name. It opens no device and no pipe. */
const onlyPath = 0o10_000_000;

const partsFolderOf = ({ folder }: Task): string => join(folder, "parts");
const listParts = ({ template }: Task): readonly Part[] => template.container?.volumeMounts ?? [];

/** Where the engine finds a part with a `subpath`. */
export const partPathOf = (task: Task, part: Part): string => join(partsFolderOf(task), String(listParts(task).indexOf(part)));

/** The parts are mounted only while `start` runs. A container that has started has mounts of its own. */
export async function withParts(task: Task, start: () => Promise<void>): Promise<void> {
  await unmountParts(task);
  await removeTree(partsFolderOf(task));
  try {
    for (const part of listParts(task)) if (part.subpath !== undefined) await mountPart(task, part, part.subpath);
    await start();
  } finally {
    await unmountParts(task);
  }
}

/** Also for what an agent has left that was killed during a start. The empty mount points stay, because an engine may look for them. */
export async function unmountParts(task: Task): Promise<void> {
  const folder = partsFolderOf(task);
  if (!existsSync(folder)) return;
  const mountPoints = (await readdir(folder)).map((name) => join(folder, name));
  await runWhereEngineMounts(unmountSource, mountPoints);
}

async function mountPart(task: Task, part: Part, subpath: string): Promise<void> {
  const handle = await openPart(task, part, subpath).catch(ifErrno("ENOENT", "ENOTDIR", "ELOOP"));
  try {
    const found = await handle?.stat({ bigint: true });
    if (handle === undefined || found === undefined || !(found.isFile() || found.isDirectory()))
      throw new Error(
        `${subpath} in its volume ${part.volume} is no plain file or folder; replace the link, or mount what it names`,
      );
    const mountPoint = partPathOf(task, part);
    await mkdir(dirname(mountPoint), { recursive: true, mode: 0o700 });
    await (found.isDirectory() ? mkdir(mountPoint) : writeFile(mountPoint, ""));
    // Linux mounts no descriptor of another mount namespace. So without root the path is mounted, and the script's check decides.
    const source = isRoot() ? `/proc/${process.pid}/fd/${handle.fd}` : join(volumeFolderOf(task, part), subpath);
    await runWhereEngineMounts(mountSource, [source, mountPoint, `${found.dev}:${found.ino}`]);
  } finally {
    await handle?.close();
  }
}

/** A writer makes a part that is missing. A link in the last step is opened as itself. */
function openPart(task: Task, part: Part, subpath: string): Promise<FileHandle> {
  const makes = task.template.volumes.some((entry) => entry.name === part.volume && !isReader(entry));
  const name = basename(subpath);
  return OpenFolder.use(`${volumeFolderOf(task, part)}/.`, (top) =>
    top.below(subpath.split("/").slice(0, -1), makes, async (folder) => {
      if (makes && (await folder.inspect(name)) === undefined) await makePart(folder, name, part.fileMode);
      return open(folder.at(name), onlyPath | constants.O_NOFOLLOW);
    }),
  );
}

async function makePart(folder: OpenFolder, name: string, fileMode: number | undefined): Promise<void> {
  if (fileMode === undefined) return folder.below([name], true, () => Promise.resolve());
  const { uid, gid } = await folder.handle.stat();
  await writeNewFile(folder.at(name), "", { uid, gid, mode: fileMode });
}

const volumeFolderOf = (task: Task, { volume }: Part): string => task.volumes[volume]?.path ?? "";
const isRoot = (): boolean => process.getuid?.() === 0;

/** Without root, podman has a mount namespace of its own, which `podman unshare` enters. */
function runWhereEngineMounts(script: string, words: readonly string[]): Promise<string> {
  const shellWords = ["-ec", script, "sh", ...words];
  return isRoot() ? runTool("sh", shellWords) : runTool("podman", ["unshare", "sh", ...shellWords]);
}
