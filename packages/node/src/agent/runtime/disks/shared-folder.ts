/** Volumes in a folder that nodes have mounted at AETHER_SHARED. Only an operator makes its child `aether-volumes`: a bare mount point lacks it. */
import { isAbsolute, join } from "node:path";
import type { Disk, DiskDriver } from "../runtime.ts";
import { obstacleOf } from "../tool.ts";
import {
  companionsOf,
  finishRestore,
  FolderContent,
  isFolder,
  makeFolder,
  removeFolder,
  restoredFolder,
} from "./folder-content.ts";

export class SharedDriver extends FolderContent implements DiskDriver {
  readonly #root: string;

  constructor(mount = process.env["AETHER_SHARED"] ?? "") {
    super();
    this.#root = join(mount, "aether-volumes");
  }

  probe(): Promise<string | null> {
    return obstacleOf(this.placeOf(""));
  }

  async has(id: string): Promise<boolean> {
    const place = await this.placeOf(id);
    return (await isFolder(restoredFolder(place))) || isFolder(place);
  }

  async attach(id: string): Promise<Disk> {
    const path = await this.placeOf(id);
    await finishRestore(path);
    await makeFolder(path);
    return { type: "folder", path };
  }

  async delete(id: string): Promise<void> {
    const place = await this.placeOf(id);
    for (const path of [...companionsOf(place), place]) await removeFolder(path);
  }

  async placeOf(id: string): Promise<string> {
    if (!isAbsolute(this.#root)) throw new Error("AETHER_SHARED names no absolute path");
    if (await isFolder(this.#root)) return join(this.#root, id);
    throw new Error(`there is no folder ${this.#root}; mount the share, and make that folder on it once`);
  }

  protected locate(id: string): Promise<string> {
    return this.placeOf(id);
  }
}
