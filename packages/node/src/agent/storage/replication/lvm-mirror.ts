/** Replication of a machine's logical volume. The replica keeps chunks in its data folder, and a promotion writes them to a new volume. */
import { existsSync } from "node:fs";
import { open, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { replicaFolder } from "../drivers/folder.ts";
import type { LvmDriver } from "../drivers/lvm.ts";
import { fileMirror } from "./file-mirror.ts";
import type { Chunks } from "./disk-chunks.ts";
import { chunkBytes } from "./listing.ts";
import type { Mirror } from "./mirror.ts";
import { readContent } from "./segment-store.ts";
import { sendDisk } from "./send-disk.ts";
import { ReplicaStore } from "./store.ts";
import { timeText } from "../drivers/content.ts";

const path = "/disk.raw";

/** Enough for a former primary, which only sets its data aside. */
export function lvmLeftovers(place: string, id: string, driver: Pick<LvmDriver, "has" | "setAside" | "listAside">): Mirror {
  const files = fileMirror(place);
  return {
    ...files,
    hasData: () => driver.has(id),
    setAside: () => driver.setAside(id, timeText()),
    remains: async () => ({ aside: await driver.listAside(id), copy: (await files.remains()).copy }),
  };
}

export function lvmMirror(place: string, id: string, driver: LvmDriver): Mirror {
  const leftovers = lvmLeftovers(place, id, driver);
  return {
    ...leftovers,
    async send(records, source, signal) {
      if (await driver.isBeingRestored(id)) throw new Error("the volume is being restored");
      const disk = await driver.attachReader(id);
      // A machine that has taken over a container's volume keeps an image in it.
      const file = disk.type === "device" ? disk.path : join(disk.path, path);
      return sendDisk(records, { place, file, format: "raw", path, hasFiles: false }, source, signal);
    },
    async promote(index, signal) {
      const done = join(replicaFolder(place), `promoted-${index}`);
      if (existsSync(done) && (await driver.has(id))) return;
      const store = new ReplicaStore(place);
      const entry = (await store.listing()).get(path);
      if (entry?.type !== "file") throw new Error("the replica has no disk");
      await leftovers.setAside();
      await driver.replace(id, entry.size, "device", (stage) => writeDisk(readContent(store, entry), stage.path, signal));
      await writeFile(done, "");
    },
  };
}

/** A new logical volume reads as zeros. */
async function writeDisk(chunks: Chunks, device: string, signal: AbortSignal): Promise<void> {
  const file = await open(device, "r+");
  try {
    for await (const [at, bytes] of chunks) {
      signal.throwIfAborted();
      const { bytesWritten } = await file.write(bytes, 0, bytes.length, at * chunkBytes);
      if (bytesWritten < bytes.length) throw new Error(`${device} has no room for the disk`);
    }
    await file.sync();
  } finally {
    await file.close();
  }
}
