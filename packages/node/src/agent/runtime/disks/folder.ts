/** Volumes as plain folders in the agent's data folder. Their size is reserved, and not limited. */
import { existsSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { removeTree } from "../remove-tree.ts";
import type { DiskDriver } from "../runtime.ts";

export const volumeFolder = (dataDir: string, id: string): string => join(dataDir, "volumes", id);
export const replicaFolder = (place: string): string => `${place}@replica`;

export const folderDriver = (dataDir: string): DiskDriver => ({
  probe: () => Promise.resolve(null),
  has: (id) => Promise.resolve(existsSync(volumeFolder(dataDir, id))),
  async attach(id) {
    await mkdir(volumeFolder(dataDir, id), { recursive: true, mode: 0o700 });
    return { type: "folder", path: volumeFolder(dataDir, id) };
  },
  delete: (id) => removeTree(volumeFolder(dataDir, id)).then(() => removeTree(replicaFolder(volumeFolder(dataDir, id)))),
});
