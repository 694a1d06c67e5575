/** Volumes as plain folders in the agent's data folder. Their size is reserved, and not limited. */
import { existsSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { Disk, DiskDriver } from "../../workloads/runtime/runtime.ts";
import { measureFileSystem } from "./file-system.ts";
import { finishRestore, FolderContent, restoredFolder } from "./folder-content.ts";

export const volumeFolder = (dataDir: string, id: string): string => join(dataDir, "volumes", id);
export { replicaFolder } from "./folder-content.ts";

export const folderDriver = (dataDir: string): DiskDriver => new FolderDriver(dataDir);

export class FolderDriver extends FolderContent implements DiskDriver {
  readonly #dataDir: string;

  constructor(dataDir: string) {
    super();
    this.#dataDir = dataDir;
  }

  probe(): Promise<string | null> {
    return Promise.resolve(null);
  }

  measurePool = () => measureFileSystem(this.#dataDir);

  async has(id: string): Promise<boolean> {
    const place = await this.locate(id);
    return existsSync(restoredFolder(place)) || existsSync(place);
  }

  async attach(id: string, _sizeBytes: number, _prefer: Disk["type"]): Promise<Disk> {
    const path = await this.locate(id);
    if (existsSync(restoredFolder(path))) await finishRestore(path);
    await mkdir(path, { recursive: true, mode: 0o700 });
    return { type: "folder", path };
  }

  protected locate(id: string): Promise<string> {
    return Promise.resolve(volumeFolder(this.#dataDir, id));
  }
}
