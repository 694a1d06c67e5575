/**
 * Volumes in a folder that an operator has mounted: AETHER_SHARED, or a volume's `location`. Only an operator makes its child
 * `aether-volumes`, so a bare mount point lacks it. Child processes touch it, because a file server or a disk can hang.
 */
import { isAbsolute, join } from "node:path";
import type { Disk, DiskDriver } from "../../workloads/runtime/runtime.ts";
import { failureMessage, runTool } from "../../workloads/runtime/tool.ts";
import { measureFileSystem } from "./file-system.ts";
import { finishRestore, FolderContent, isFolder, makeFolder, restoredFolder } from "./folder-content.ts";
import { turnIntoSubvolume } from "./btrfs.ts";

export const volumesRootName = "aether-volumes";

export class SharedDriver extends FolderContent implements DiskDriver {
  readonly #root: string;

  constructor(mount = process.env["AETHER_SHARED"] ?? "") {
    super();
    this.#root = join(mount, volumesRootName);
  }

  probe(): Promise<string | null> {
    return failureMessage(this.placeOf(""));
  }

  async has(id: string): Promise<boolean> {
    const place = await this.placeOf(id);
    return (await isFolder(restoredFolder(place))) || isFolder(place);
  }

  async attach(id: string, _sizeBytes: number): Promise<Disk> {
    const path = await this.placeOf(id);
    await finishRestore(path);
    await makeFolder(path);
    return { type: "folder", path };
  }

  async placeOf(id: string): Promise<string> {
    if (!isAbsolute(this.#root)) throw new Error("AETHER_SHARED names no absolute path");
    if (await isFolder(this.#root)) return join(this.#root, id);
    throw new Error(`there is no folder ${this.#root}; mount the share or disk, and make that folder on it once`);
  }

  protected locate(id: string): Promise<string> {
    return this.placeOf(id);
  }
}

/** A volume with a `location`: on another disk of this node. It checks the room too. */
export class LocatedDriver extends SharedDriver {
  measurePool = async () => measureFileSystem(await this.placeOf(""));

  override async attach(id: string, sizeBytes: number, prefer?: Disk["type"]): Promise<Disk> {
    if (!(await this.has(id))) {
      const root = await this.placeOf("");
      const [blocks = 0, blockBytes = 0] = (await runTool("stat", ["-f", "-c", "%a %S", "--", root])).split(" ").map(Number);
      if (blocks * blockBytes < sizeBytes)
        throw new Error(
          `${root} has ${Math.floor((blocks * blockBytes) / 2 ** 20)} MiB free, which is too little for the volume`,
        );
      await makeFolder(await this.placeOf(id));
      if (prefer === "folder") await turnIntoSubvolume(await this.placeOf(id));
    }
    return super.attach(id, sizeBytes);
  }
}
