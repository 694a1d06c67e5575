/**
 * Volumes as folders in the agent's data folder. A new volume takes the first of these forms that fits, and keeps it until its data is replaced:
 * 1. on btrfs a subvolume (btrfs.ts), whose limit is a quota group if the file system has quotas;
 * 2. with a limit, under an agent that is installed on a host, a disk of its own (limited-folder.ts);
 * 3. a plain folder.
 * Where no file system enforces a limit, a stop of the instance does (../volumes/limits.ts).
 */
import { existsSync } from "node:fs";
import { mkdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import type { Disk, DiskDriver } from "../../workloads/runtime/runtime.ts";
import { checkedName, timeText, type OpenSnapshot } from "./content.ts";
import { measureFileSystem } from "./file-system.ts";
import { finishRestore, FolderContent, restoredFolder, snapshotsFolder } from "./folder-content.ts";
import * as limited from "./limited-folder.ts";
import { contentOf, measureFreeBytes, mountDisk, readSize, unmountDisk } from "./xfs-file.ts";
import { ifMissing } from "@aether/system/internal/durable-file";
import * as btrfs from "./btrfs.ts";

export const volumesFolder = (dataDir: string): string => join(dataDir, "volumes");
export const volumeFolder = (dataDir: string, id: string): string => join(volumesFolder(dataDir), id);
export { replicaFolder } from "./folder-content.ts";

export interface FolderOptions {
  /** The volume's size is a limit. */
  readonly isLimited?: boolean;
  /** The agent may make file systems. By default only root may, in the folder of an installation: nothing would unmount a local cluster's. */
  readonly ownsHost?: boolean;
}

export const isInstalledAsRoot = (dataDir: string): boolean =>
  process.getuid?.() === 0 && /^\/var\/lib\/aetherd?(?:-agent(?:-[^/]+)?)?$/.test(dataDir);

export const folderDriver = (dataDir: string, options?: FolderOptions): FolderDriver => new FolderDriver(dataDir, options);

export class FolderDriver extends FolderContent implements DiskDriver {
  readonly #dataDir: string;
  readonly #isLimited: boolean;
  readonly #ownsHost: boolean;

  constructor(dataDir: string, { isLimited = false, ownsHost = isInstalledAsRoot(dataDir) }: FolderOptions = {}) {
    super();
    this.#dataDir = dataDir;
    this.#isLimited = isLimited;
    this.#ownsHost = ownsHost;
  }

  probe(): Promise<string | null> {
    return Promise.resolve(null);
  }

  measurePool = () => measureFileSystem(this.#dataDir);

  has(id: string): Promise<boolean> {
    const place = volumeFolder(this.#dataDir, id);
    return Promise.resolve(limited.hasDisk(place) || existsSync(restoredFolder(place)) || existsSync(place));
  }

  async attach(id: string, sizeBytes: number, prefer: Disk["type"]): Promise<Disk> {
    const path = volumeFolder(this.#dataDir, id);
    if (existsSync(restoredFolder(path))) await finishRestore(path);
    if (!(await this.has(id))) await this.#make(path, sizeBytes, prefer);
    await limited.openDisk(path);
    // A volume must also start on a full disk. The agent's upkeep tries again, and reports why it fails.
    await succeeds(this.maintain(id, sizeBytes));
    return { type: "folder", path };
  }

  async #make(place: string, sizeBytes: number, type: Disk["type"]): Promise<void> {
    if ((await this.#wantsDisk(sizeBytes, type)) && (await limited.replaceDisk(place, sizeBytes, () => Promise.resolve())))
      return;
    await mkdir(place, { recursive: true, mode: 0o700 });
    if (type === "folder") await btrfs.turnIntoSubvolume(place);
  }

  async #wantsDisk(sizeBytes: number, type: Disk["type"]): Promise<boolean> {
    const isWanted = this.#isLimited && this.#ownsHost && type === "folder" && sizeBytes > 0;
    return isWanted && !(await btrfs.offersSubvolumes(this.#dataDir));
  }

  override async attachReader(id: string): Promise<Disk> {
    await limited.openDisk(volumeFolder(this.#dataDir, id));
    return super.attachReader(id);
  }

  async maintain(id: string, sizeBytes: number): Promise<void> {
    const place = volumeFolder(this.#dataDir, id);
    await limited.openDisk(place, sizeBytes);
    await limited.reserveDisk(place);
    if (this.#isLimited && sizeBytes > 0) await limitByQuotaGroup(place, sizeBytes);
  }

  override async replace(id: string, sizeBytes: number, type: Disk["type"], fill: (stage: Disk) => Promise<void>): Promise<void> {
    const place = await this.locate(id);
    const presentBytes = limited.hasDisk(place) ? await readSize(limited.diskOf(place)) : 0;
    const limitBytes = Math.max(presentBytes, sizeBytes);
    const wantsDisk = limited.hasDisk(place) || (await this.#wantsDisk(limitBytes, type));
    const isReplaced = wantsDisk && (await limited.replaceDisk(place, limitBytes, (path) => fill({ type: "folder", path })));
    if (isReplaced) await succeeds(limited.reserveDisk(place));
    else await super.replace(id, sizeBytes, type, fill);
  }

  /** For a promotion, which no limit may hold up: data that does not fit becomes a plain folder. What was there is set aside. */
  async replaceAtAnySize(id: string, sizeBytes: number, fill: limited.Fill): Promise<void> {
    try {
      await this.replace(id, sizeBytes, "folder", ({ path }) => fill(path));
    } catch (error) {
      if (!(error instanceof limited.DataTooLarge)) throw error;
      await this.setAside(id, timeText());
      await super.replace(id, sizeBytes, "folder", ({ path }) => fill(path));
    }
  }

  /** The data that a swap has kept is still in its disk. */
  override async openSnapshot(id: string, name: string): Promise<OpenSnapshot> {
    const disk = limited.diskOf(join(snapshotsFolder(await this.locate(id)), checkedName(name), "data"));
    if (!existsSync(disk)) return super.openSnapshot(id, name);
    await mountDisk(disk);
    return { type: "folder", path: contentOf(disk), close: () => unmountDisk(disk) };
  }

  override async deleteSnapshot(id: string, name: string): Promise<void> {
    await limited.unmountDisksIn(join(snapshotsFolder(volumeFolder(this.#dataDir, id)), checkedName(name)));
    await super.deleteSnapshot(id, name);
  }

  override refuseMounts(id: string): Promise<void> {
    return limited.refuseShares(volumeFolder(this.#dataDir, id));
  }

  override setAside(id: string, time: string): Promise<void> {
    return limited.setVolumeAside(volumeFolder(this.#dataDir, id), time);
  }

  override async delete(id: string): Promise<void> {
    await limited.deleteDisks(volumeFolder(this.#dataDir, id));
    await super.delete(id);
  }

  /** A disk that cannot be mounted leaves the folder missing. Its snapshots can still be read, and a restore replaces it. */
  protected async locate(id: string): Promise<string> {
    const place = volumeFolder(this.#dataDir, id);
    await succeeds(limited.openDisk(place));
    return place;
  }
}

/** What this process has last asked for, by place. A restore brings a subvolume with another time of birth. */
const quotaGroupLimits = new Map<string, string>();

async function limitByQuotaGroup(place: string, sizeBytes: number): Promise<void> {
  const found = await stat(place).catch(ifMissing(undefined));
  if (found?.ino !== btrfs.subvolumeInode) return;
  const limit = `${found.birthtimeMs} ${sizeBytes}`;
  if (quotaGroupLimits.get(place) === limit) return;
  quotaGroupLimits.set(place, limit);
  await btrfs.limitSubvolume(place, sizeBytes);
}

/** The folder whose blocks the volume's reservation pays for. */
export const reservedFolderOf = (place: string): string => (limited.hasDisk(place) ? limited.diskOf(place) : place);

/** `countedBytes` are what du(1) finds. In a disk, all that cannot be written counts too, so the volume is full when its figure says so. */
export async function correctUsedBytes(place: string, countedBytes: number): Promise<number> {
  if (!limited.hasDisk(place)) return countedBytes;
  const disk = limited.diskOf(place);
  const [sizeBytes, freeBytes] = await Promise.all([readSize(disk), measureFreeBytes(disk)]).catch(() => []);
  if (sizeBytes === undefined || freeBytes === undefined) return countedBytes;
  return Math.min(sizeBytes, Math.max(countedBytes, sizeBytes - freeBytes));
}
