/** Removes an instance from the registry but keeps its folder. The recovery of a cluster uses it. */
import { rename, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ifMissing, syncFolder } from "@aether/system/internal/durable-file";
import { isLock, takeLock } from "@aether/system/internal/lock";
import { isAlive } from "@aether/system/internal/process-table";
import type { LocalFolders } from "./instance.ts";
import { readRecord, removeRecord } from "./registry.ts";

const lockWaitMs = 30_000;

/** `keptIn` is where its folder is now, null when it has none. */
export type Detached = { readonly keptIn: string | null } | { readonly refused: string };

/**
 * Forgets the instance `name`; its folder stays, under the name `keepAs` when one is given. Refused while its process lives. Repeating
 * it is harmless: the folder is moved before the record goes.
 */
export async function detachInstance(folders: LocalFolders, name: string, keepAs: string | null): Promise<Detached> {
  const taken = await takeLock(join(folders.registryDir, `${name}.lock`), "release", lockWaitMs);
  if (!isLock(taken))
    return { refused: `process ${taken.pid} has been at "${taken.purpose}" of ${name} for ${lockWaitMs / 1000} s` };
  try {
    const record = await readRecord(folders.registryDir, name);
    if (record !== null && record.process !== null && isAlive(record.process))
      return { refused: `process ${record.process.pid} of ${name} is still running` };
    const keptIn = await keep(folders.nodesDir, name, keepAs);
    if (record !== null) await removeRecord(folders.registryDir, name);
    return { keptIn };
  } finally {
    await taken.release();
  }
}

async function keep(nodesDir: string, name: string, keepAs: string | null): Promise<string | null> {
  const from = join(nodesDir, name);
  const to = join(nodesDir, keepAs ?? name);
  if (from === to) return (await isThere(to)) ? to : null;
  if (await isThere(from)) {
    await rename(from, to);
    await syncFolder(dirname(to));
  }
  return (await isThere(to)) ? to : null;
}

const isThere = async (path: string): Promise<boolean> => (await stat(path).catch(ifMissing(null))) !== null;
