/** Parts of images and role bundles that take long to make. None holds a secret. */
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readdir, rename, rm, stat, utimes } from "node:fs/promises";
import { homedir } from "node:os";
import { isAbsolute, join } from "node:path";
import { isLock, takeLock } from "@aether/system/internal/lock";
import { exit, Failure } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";

const keptOfKind = 3;
const lockWaitMs = 1_800_000;

/** The XDG specification says to ignore a relative path. */
export function cacheFolder({ XDG_CACHE_HOME: given = "" }: Shell["env"]): string {
  return join(isAbsolute(given) ? given : join(homedir(), ".cache"), "aether", "images");
}

/** The folder that `make` has filled for these inputs, now or earlier. Of each kind the three last used are kept. */
export async function cached(
  cache: string,
  kind: string,
  inputs: unknown,
  make: (temporary: string) => Promise<void>,
): Promise<string> {
  const parent = join(cache, kind);
  const folder = join(parent, hash("sha256", JSON.stringify(inputs)).slice(0, 16));
  await alone(parent, async () => {
    if (!existsSync(folder)) {
      const temporary = join(parent, "draft");
      await rm(temporary, { recursive: true, force: true });
      await mkdir(temporary);
      await make(temporary).catch(async (error: unknown) => {
        await rm(temporary, { recursive: true, force: true });
        throw error;
      });
      await rename(temporary, folder);
    }
    await utimes(folder, new Date(), new Date());
    await removeOld(parent);
  });
  return folder;
}

/** Makes the folder, and keeps other commands out of it meanwhile. */
export async function alone<A>(folder: string, work: () => Promise<A>): Promise<A> {
  await mkdir(folder, { recursive: true });
  const lock = await takeLock(join(folder, "lock"), "build", lockWaitMs);
  if (!isLock(lock)) throw new Failure(exit.notReady, `process ${lock.pid} still works in ${folder}`, "wait for it, or end it");
  try {
    return await work();
  } finally {
    await lock.release();
  }
}

async function removeOld(parent: string): Promise<void> {
  const folders = (await readdir(parent)).filter((name) => /^[0-9a-f]{16}$/.test(name)).map((name) => join(parent, name));
  const used = await Promise.all(folders.map(async (folder) => ({ folder, ms: (await stat(folder)).mtimeMs })));
  for (const { folder } of used.toSorted((a, b) => b.ms - a.ms).slice(keptOfKind)) {
    // Renamed first, so that a half-deleted folder is never taken for a complete one.
    await rename(folder, join(parent, "draft"));
    await rm(join(parent, "draft"), { recursive: true });
  }
}
