/** Volumes in a folder that nodes have mounted at AETHER_SHARED. Only an operator makes its child `aether-volumes`: a bare mount point lacks it. */
import { mkdir, stat } from "node:fs/promises";
import { isAbsolute, join } from "node:path";
import { removeTree } from "../remove-tree.ts";
import type { Disk, DiskDriver } from "../runtime.ts";
import { obstacleOf } from "../tool.ts";

export class SharedDriver implements DiskDriver {
  readonly #root: string;
  #looking = Promise.resolve(false);

  constructor(mount = process.env["AETHER_SHARED"] ?? "") {
    this.#root = join(mount, "aether-volumes");
  }

  probe = (): Promise<string | null> => obstacleOf(this.placeOf(""));
  has = async (id: string): Promise<boolean> => this.#isFolder(await this.placeOf(id));
  delete = async (id: string): Promise<void> => removeTree(await this.placeOf(id));

  async attach(id: string): Promise<Disk> {
    const path = await this.placeOf(id);
    if (!(await this.#isFolder(path))) await mkdir(path, { mode: 0o700 });
    return { type: "folder", path };
  }

  async placeOf(id: string): Promise<string> {
    if (!isAbsolute(this.#root)) throw new Error("AETHER_SHARED names no absolute path");
    if (await this.#isFolder(this.#root)) return join(this.#root, id);
    throw new Error(`there is no folder ${this.#root}; mount the share, and make that folder on it once`);
  }

  /** One at a time: a server that hangs must not take all of Node's threads for files. */
  #isFolder(path: string): Promise<boolean> {
    this.#looking = this.#looking
      .then(() => stat(path))
      .then(
        (found) => found.isDirectory(),
        () => false,
      );
    return this.#looking;
  }
}
