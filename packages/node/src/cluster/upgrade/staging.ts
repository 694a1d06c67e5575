/** Puts releases into a node's folder: whole, tested and durable, or not at all. */
import { createReadStream } from "node:fs";
import { copyFile, link, mkdir, readdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { AetherRelease } from "@aether/core/internal/cluster/upgrade/release";
import { ifMissing, syncFile, syncFolder } from "@aether/system/internal/durable-file";
import { unpack } from "./archive.ts";
import type { ReleaseFolder } from "./folder.ts";
import { ownPlatform } from "./identify.ts";
import { moduleFiles } from "./modules.ts";
import type { ProgramFiles } from "./program.ts";
import type { AdmitRelease } from "./release-trust.ts";
import { testOwnCopy, type SelfTest } from "./self-test.ts";
import { lackOfRoom } from "./upload.ts";

/** Like `replaceByBundle`, but a release that the folder already has is kept, and not checked again. */
export const stageBundle: typeof replaceByBundle = async (folder, archive, id, selfTest, admit) =>
  (await folder.find(id)) ?? replaceByBundle(folder, archive, id, selfTest, admit);

/**
 * Unpacks a bundle into the folder. Rejects with the reason when the archive is not this release, is refused by `admit` (the check of its
 * signature), or does not run on this machine. A copy that the folder already has then stays.
 */
export function replaceByBundle(
  folder: ReleaseFolder,
  archive: string,
  id: string,
  selfTest: SelfTest,
  admit?: AdmitRelease,
): Promise<AetherRelease> {
  return put(folder, id, selfTest, async (temporary) => {
    const full = await lackOfRoom(folder, (await stat(archive)).size);
    if (full !== null) throw new Error(full.message);
    const release = await unpack(paced(archive, join(temporary, "bin/node")), temporary);
    if (release.id !== id) throw new Error(`the bundle is of ${release.id}, not of ${id}`);
    if (release.platform !== ownPlatform)
      throw new Error(`the bundle is for ${release.platform}, and this machine is ${ownPlatform}`);
    // The release must be admitted before the self-test, which runs its code.
    await admit?.(temporary, id);
    return release;
  });
}

/**
 * Copies an installed release, so that there is a way back whatever becomes of the installation. The `staged` release supplies the node
 * binary if both have the same one, and the native modules that the installation no longer has.
 */
export async function preserve(
  folder: ReleaseFolder,
  release: AetherRelease,
  files: ProgramFiles,
  staged?: AetherRelease,
): Promise<AetherRelease> {
  const held = await folder.find(release.id);
  if (held !== null) return held;
  const lender = staged === undefined ? files.root : folder.folderOf(staged.id);
  return put(folder, release.id, testOwnCopy, async (temporary) => {
    const node = join(temporary, "bin/node");
    await mkdir(dirname(node), { recursive: true, mode: 0o700 });
    const copyNode = () => writeFile(node, paced(files.node, node), { mode: 0o755 });
    await (staged?.node === release.node ? link(join(lender, "bin/node"), node).catch(copyNode) : copyNode());
    await copyFile(files.daemon, join(temporary, "aetherd.js"));
    await writeFile(join(temporary, "package.json"), '{ "type": "module" }\n');
    await writeFile(join(temporary, "release.json"), `${JSON.stringify(release)}\n`);
    for (const { name, from } of modulesOf(files.root, lender)) {
      await mkdir(dirname(join(temporary, name)), { recursive: true });
      await copyFile(from, join(temporary, name));
    }
    return release;
  });
}

/**
 * Reads `source` in parts. After each it syncs `growing`, the large file that the caller writes from them, and then leaves the disk alone
 * for as long as the sync took. Node's 120 MiB in one sync hold up the syncs of the log for up to a second.
 */
async function* paced(source: string, growing: string): AsyncGenerator<Buffer> {
  for await (const part of createReadStream(source, { highWaterMark: 512 * 1024 })) {
    yield part as Buffer;
    const began = performance.now();
    await syncFile(growing).catch(ifMissing(undefined));
    await sleep(performance.now() - began);
  }
}

function modulesOf(root: string, lender: string): ReturnType<typeof moduleFiles> {
  try {
    return moduleFiles(root, process);
  } catch {
    return moduleFiles(lender, process);
  }
}

/** Has `fill` write the release into a scratch folder, tests and syncs it there, and only then renames it into place. */
async function put(
  folder: ReleaseFolder,
  id: string,
  selfTest: SelfTest,
  fill: (temporary: string) => Promise<AetherRelease>,
): Promise<AetherRelease> {
  const staging = folder.scratch(id);
  await remove(staging);
  try {
    const release = await fill(staging);
    await selfTest(staging, release);
    for (const name of [...(await readdir(staging, { recursive: true })), "."]) await syncFile(join(staging, name));
    // Half a release must not be found under its name.
    await remove(join(folder.folderOf(id), "release.json"));
    await remove(folder.folderOf(id));
    await rename(staging, folder.folderOf(id));
    await syncFolder(folder.path);
    return release;
  } finally {
    await remove(staging);
  }
}

const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true });
