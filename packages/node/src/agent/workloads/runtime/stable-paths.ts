/**
 * Programs write absolute paths into their data, so a process sees each volume at one path for the volume's whole life, and its working folder
 * too (docs/internals/workloads.md, "Stable paths"). The paths are mounts in the process's own namespace.
 */
import { accessSync, constants } from "node:fs";
import { mkdir, readlink, rm, symlink, writeFile } from "node:fs/promises";
import { basename, dirname, join, normalize } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { ProcessPaths } from "@aether/core/internal/storage/volume/order";
import { volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { dataDirOf, isConfined, passageMountOf, passageOf } from "./confinement.ts";
import { isOwnFolder, keptMarker } from "./launcher.ts";
import { formatMountCommand, type Mount, type MountStep } from "./mount-table.ts";
import type { Task } from "./runtime.ts";
import { workFolderOf } from "./work-folder.ts";

type Entry = Task["template"]["volumes"][number];
type StablePaths = NonNullable<Task["paths"]>;

/** The paths that each volume has had, by its id. */
export type KnownPaths = (volume: string) => ProcessPaths | undefined;

/** The folder of stable paths, or the run folder of a task that was stored without them. */
const mountFolderPattern = /^\/(?:run|dev\/shm)\/aether-(?:instance|[0-9a-f]{16})$/;

export const isInMountFolder = (path: string): boolean => mountFolderPattern.test(dirname(path));
const isMountPoint = (path: string, name: RegExp): boolean => isInMountFolder(path) && name.test(basename(path));

/** Every process has its own mounts there, so the folder's name can be the same for all. */
function mountFolder(): string {
  try {
    accessSync("/run", constants.W_OK);
    return "/run/aether-instance";
  } catch {
    return "/dev/shm/aether-instance";
  }
}

/** For a task with a mount namespace. A volume keeps the path that it has had, and the working folder the one that it had beside it. */
export function chooseMountedPaths(task: Task, known: KnownPaths): Pick<StablePaths, "folder" | "volumes"> {
  const volumes: Record<string, string> = {};
  const isFree = (path: string): boolean => !Object.values(volumes).includes(path);
  for (const entry of task.template.volumes) {
    const path = knownPathOf(task, entry, known);
    if (path !== undefined && isFree(path)) volumes[entry.name] = path;
  }
  for (const entry of task.template.volumes) volumes[entry.name] ??= firstPathOf(task, entry, isFree);
  const folders = task.template.volumes.flatMap((entry) => known(idOf(task, entry))?.folder ?? []);
  return { folder: folders.find((folder) => isMountPoint(folder, /^work$/)) ?? join(mountFolder(), "work"), volumes };
}

/** Without a mount namespace the working folder is reached through this link. */
export const folderLinkOf = (task: Task): string => join(dataDirOf(task), "instances", `${task.workload}.${task.slot}`);

export async function makeFolderLink(task: Task): Promise<void> {
  const link = folderLinkOf(task);
  if (task.paths?.folder !== link) return;
  await mkdir(dirname(link), { recursive: true, mode: 0o700 });
  await rm(link, { force: true });
  await symlink(workFolderOf(task), link);
}

export async function removeFolderLink(task: Task): Promise<void> {
  const link = folderLinkOf(task);
  if (task.paths?.folder === link && (await readlink(link).catch(() => null)) === workFolderOf(task)) await rm(link);
}

const idOf = ({ workload, slot }: Task, entry: Entry): string => volumeIdOf(workload, slot, entry);

/** Another node may have reported the path, and root mounts at it. So it must be a path that an agent would have given to this volume. */
function knownPathOf(task: Task, entry: Entry, known: KnownPaths): string | undefined {
  const path = known(idOf(task, entry))?.path;
  if (path === undefined || path !== normalize(path)) return undefined;
  if (isMountPoint(path, /^volume-/)) return path;
  const isRealPath = basename(path) === idOf(task, entry) && /^\/[^/]+\//.test(path);
  return isRealPath && !isConfined(task) ? path : undefined;
}

function firstPathOf(task: Task, entry: Entry, isFree: (path: string) => boolean): string {
  // A copy of the data may hold this path, so the path must not lead to this volume in any other process.
  const byName = join(mountFolder(), `volume-${entry.name}`);
  return isFree(byName) ? byName : join(mountFolder(), `volume-${idOf(task, entry)}`);
}

/** A folder that the task has mounted already, and the stable path at which it is to appear too. */
export interface StableMount {
  readonly source: string;
  readonly path: string;
}

/**
 * The folders that get an empty file system in the task's namespace. The mount points are made in that, and never on the node, where an empty
 * folder would pass for a volume. Other users cannot pass through the agent's data folder, so that is covered whole.
 */
function coversOf(task: Task, mounts: readonly StableMount[]): readonly string[] {
  const dataDir = dataDirOf(task);
  return [...new Set(mounts.map(({ path }) => (path.startsWith(`${dataDir}/`) ? dataDir : dirname(path))))].toSorted();
}

/** The folders that another user must pass on its way to a real path, outermost first. One may be closed to it, as root's home is. */
function listOuterFolders({ account }: Task, covers: readonly string[]): readonly string[] {
  if (account === undefined) return [];
  const above = (path: string): readonly string[] => (dirname(path) === "/" ? [] : [...above(dirname(path)), dirname(path)]);
  return [...new Set(covers.filter((cover) => !mountFolderPattern.test(cover)).flatMap(above))];
}

const mayHideDataDir = (task: Task, covers: readonly string[]): boolean =>
  covers.includes(dataDirOf(task)) || listOuterFolders(task, covers).length > 0;

/** Before each start, since a boot empties /run. */
export async function prepareStableMounts(task: Task, mounts: readonly StableMount[]): Promise<void> {
  const covers = coversOf(task, mounts);
  if (mayHideDataDir(task, covers)) await mkdir(passageOf(task), { recursive: true, mode: 0o700 });
  for (const cover of covers) {
    await mkdir(cover, { recursive: true });
    if (!mountFolderPattern.test(cover)) continue;
    if (!isOwnFolder(cover)) throw new Error(`${cover} belongs to another user; remove it`);
    await writeFile(join(cover, keptMarker), "");
  }
}

/** These steps come after the mounts whose sources they may hide. `asUser` begins a command that runs as the task's account. */
export function listStableSteps(task: Task, mounts: readonly StableMount[], asUser = ""): readonly MountStep[] {
  const covers = coversOf(task, mounts);
  const outerFolders = listOuterFolders(task, covers);
  // Covering a folder that the user cannot pass takes nothing from it. The kernel decides that, because groups and ACLs count too.
  const coverIfClosed = (folder: string): string =>
    `[ ! -d ${quoted(folder)} ] || ${asUser} test -x ${quoted(folder)} || ${formatMountCommand(task, coverOf(folder))}`;
  // The node may have the volume mounted at a real path, which rules out a table. In a table, mount(8) makes the mount points.
  const hasRealPath = mounts.some(({ path }) => !isInMountFolder(path));
  const options = hasRealPath ? ["rbind"] : ["rbind", "X-mount.mkdir"];
  return [
    ...(mayHideDataDir(task, covers) ? [passageMountOf(task)] : []),
    ...outerFolders.map(coverIfClosed),
    ...(outerFolders.length > 0 ? [makeFoldersLine(covers)] : []),
    ...covers.map(coverOf),
    ...(hasRealPath ? [makeFoldersLine(mounts.map(({ path }) => path))] : []),
    ...mounts.map(({ source, path }) => ({ source, target: path, options })),
  ];
}

const coverOf = (target: string): Mount => ({ source: { type: "tmpfs" }, target, options: ["mode=755", "nodev", "nosuid"] });
const makeFoldersLine = (folders: readonly string[]): string => `(umask 022; /bin/mkdir -p ${folders.map(quoted).join(" ")})`;
