/** Lists and packs the guest's files on one disk. A path is DISK/PARTITION/…, or DISK/… for a disk without partitions. */
import { formatBackupPath } from "@aether/core/internal/storage/job/backup-path";
import { nameBytes, padding, tarEnd, tarHeader, tarTypes } from "../../../../../host/tar.ts";
import type { Entry } from "../../backup-files.ts";
import { LeftOut, NotInBackup, Unreadable } from "../../exclusions.ts";
import type { ConfinedDisk } from "./confined-disk.ts";
import { listPartitions, openFileSystem, type FileSystem, type GuestFile } from "./file-systems.ts";

interface Found {
  readonly fileSystem: FileSystem;
  readonly file: GuestFile;
}

const top: GuestFile = { name: "", type: "folder", bytes: 0, mode: 0o755, modifiedAt: 0 };
const pathBytesMax = 4_096;
/** For the listings of a folder and of all above it, which a walk holds at once. The folders of a forged disk can all share one huge listing. */
const heldBytesMax = 64 * 2 ** 20;
/** What a listed file counts for, besides its name. */
const entryBytes = 64;
const leftOutNamesMax = 1_000;

/** A disk with partitions lists only those, because some may be unreadable. */
export async function* listGuestFiles(
  disk: ConfinedDisk,
  path: string,
  isRecursive: boolean,
  signal: AbortSignal,
): AsyncGenerator<Entry> {
  const partitions = path.includes("/") ? [] : [...(await listPartitions(disk, signal)).keys()];
  for (const number of partitions) yield { ...top, path: `${path}/${number}` };
  if (partitions.length > 0) return;
  const { fileSystem, file } = await findFile(disk, path, signal);
  if (file.type !== "folder") yield { ...file, path };
  else yield* walk(fileSystem, file, path, isRecursive);
}

/**
 * As a copy from an instance: a file is one entry, and a folder is "./" and what is below it. Devices and sockets are left out. Files whose
 * content cannot be had are named by a `LeftOut` after the archive's end.
 */
export async function* packGuestFiles(disk: ConfinedDisk, path: string, signal: AbortSignal): AsyncGenerator<Buffer> {
  const { fileSystem, file } = await findFile(disk, path, signal);
  if (file.type !== "file" && file.type !== "folder")
    throw new NotInBackup(`${formatBackupPath(path)} is no plain file or folder`);
  const ownObstacle = (await fileSystem.findObstacle?.(file)) ?? null;
  if (ownObstacle !== null) throw new Unreadable(`${formatBackupPath(path)} cannot be read, because it is ${ownObstacle}`);
  yield* pack(fileSystem, file, file.type === "file" ? "./file" : "./");
  const leftOut: string[] = [];
  let leftOutCount = 0;
  for await (const each of file.type === "folder" ? walk(fileSystem, file, ".", true) : []) {
    const obstacle = (await fileSystem.findObstacle?.(each)) ?? null;
    if (obstacle === null) yield* pack(fileSystem, each, each.path);
    else if (++leftOutCount <= leftOutNamesMax) leftOut.push(`${formatBackupPath(path + each.path.slice(1))} is ${obstacle}`);
  }
  yield tarEnd;
  if (leftOutCount > leftOutNamesMax) leftOut.push(`${leftOutCount - leftOutNamesMax} more`);
  if (leftOutCount > 0) throw new LeftOut(leftOut.join("\n"));
}

async function findFile(disk: ConfinedDisk, path: string, signal: AbortSignal): Promise<Found> {
  const parts = path.split("/");
  const partitions = await listPartitions(disk, signal);
  const topParts = parts.splice(0, partitions.size === 0 ? 1 : 2);
  const extent = partitions.size === 0 ? { offset: 0, bytes: disk.bytes } : partitions.get(topParts[1] ?? "");
  if (extent === undefined) {
    const paths = [...partitions.keys()].map((number) => `${topParts[0]}/${number}`);
    throw new NotInBackup(`the disk has partitions, so begin the path with one of ${paths.join(", ")}`);
  }
  const fileSystem = await openFileSystem(disk, extent, topParts.join("/"), signal);
  const fold = (name: string): string => (fileSystem.ignoresCase ? nameBytes(name).toString().toLowerCase() : name);
  let file = top;
  for (const part of parts) {
    if (file.type === "link")
      throw new NotInBackup(
        `${formatBackupPath(file.name)} is a link to ${formatBackupPath(await fileSystem.readLink(file))}; name its target`,
      );
    const children = file.type === "folder" ? await listChildren(fileSystem, file) : [];
    const child = children.find(({ name }) => name === part) ?? children.find(({ name }) => fold(name) === fold(part));
    if (child === undefined) throw new NotInBackup(`the backup has no ${formatBackupPath(path)}`);
    file = child;
  }
  return { fileSystem, file };
}

/** A damaged file system can have any name. */
const listChildren = async (fileSystem: FileSystem, folder: GuestFile): Promise<readonly GuestFile[]> =>
  (await fileSystem.list(folder))
    .filter(({ name }) => name !== "." && name !== ".." && !name.includes("/") && !name.includes("\0"))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));

/** No folder is entered twice, because those of a damaged file system can form a loop. */
async function* walk(
  fileSystem: FileSystem,
  folder: GuestFile,
  path: string,
  isRecursive: boolean,
  entered = new Set([folder.inode]),
  bytesAbove = 0,
): AsyncGenerator<GuestFile & Entry> {
  if (path.length > pathBytesMax) throw new Unreadable("its folders are nested too deeply");
  const children = await listChildren(fileSystem, folder);
  const heldBytes = children.reduce((sum, { name }) => sum + entryBytes + name.length, bytesAbove);
  if (heldBytes > heldBytesMax) throw new Unreadable("its nested folders have too many files; name a deeper one");
  for (const child of children) {
    const childPath = `${path}/${child.name}`;
    yield { ...child, path: childPath };
    if (!isRecursive || child.type !== "folder" || entered.has(child.inode)) continue;
    entered.add(child.inode);
    yield* walk(fileSystem, child, childPath, true, entered, heldBytes);
  }
}

async function* pack(fileSystem: FileSystem, file: GuestFile, name: string): AsyncGenerator<Buffer> {
  const header = { name, mode: file.mode, mtimeS: Math.floor(file.modifiedAt / 1_000) };
  if (file.type === "folder") yield tarHeader({ ...header, type: tarTypes.folder });
  if (file.type === "link") yield tarHeader({ ...header, type: tarTypes.symlink, link: await fileSystem.readLink(file) });
  if (file.type !== "file") return;
  yield tarHeader({ ...header, size: file.bytes });
  // debugfs gives all the room of a file that is stored in its inode.
  let missing = file.bytes;
  for await (const piece of missing === 0 ? [] : fileSystem.content(file)) {
    if (missing === 0) break;
    yield piece.subarray(0, missing);
    missing -= Math.min(missing, piece.length);
  }
  if (missing > 0) throw new Unreadable(`${formatBackupPath(file.name)} cannot be read to its end`);
  yield padding(file.bytes);
}
