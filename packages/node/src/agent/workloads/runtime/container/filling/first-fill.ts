/** Fills an empty volume from a folder of the task, so that a container sees all of the files or none of them. */
import { createReadStream } from "node:fs";
import { lchown, lstat, mkdir, open, readdir, readlink, rename, rmdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fillingNames } from "@aether/core/internal/workloads/spec/storage";
import { removeTree } from "../../remove-tree.ts";
import { runTool } from "../../tool.ts";
import { canSetOwners, OpenFolder, setAccess } from "./open-folder.ts";

/** Which properties of the staged folder its volume's top folder takes. */
export interface TopAccess {
  readonly owner: boolean;
  readonly mode: boolean;
}

const { draft, committed } = fillingNames;
const syncMsMax = 3_600_000;

/** The rename of the draft is the commit point. A crash before it leaves the volume empty, and after it `finishFill` completes the work. */
export async function fillVolume(volume: string, staged: string, takes: TopAccess): Promise<void> {
  await removeTree(join(volume, draft));
  await OpenFolder.use(`${volume}/.`, async (top) => {
    await mkdir(top.at(draft), 0o700);
    await OpenFolder.use(top.at(draft), (folder) => copyEntries(Buffer.from(staged), folder));
    const [own, wanted] = await Promise.all([top.handle.stat(), lstat(staged)]);
    await setAccess(top.handle, takes.owner ? wanted : own, (takes.mode ? wanted : own).mode);
    await runTool("sync", ["--file-system", volume], { timeout: syncMsMax });
    await rename(top.at(draft), top.at(committed));
    await top.handle.sync();
  });
  await finishFill(volume);
}

/** Moves the committed files into place. What has come to be there meanwhile stays. */
export async function finishFill(volume: string): Promise<void> {
  await OpenFolder.use(`${volume}/.`, async (top) => {
    await OpenFolder.use(top.at(committed), async (folder) => {
      for (const name of await readdir(folder.at("."), "buffer"))
        if ((await top.inspect(name)) === undefined) await rename(folder.at(name), top.at(name));
    });
    await top.handle.sync();
    await rmdir(top.at(committed)).catch(() => removeTree(join(volume, committed)));
    await top.handle.sync();
  });
}

/** With owners, modes and the times of files. A hard link becomes a copy, and devices and pipes are left out. */
async function copyEntries(source: Buffer, target: OpenFolder): Promise<void> {
  for (const name of await readdir(source, "buffer")) {
    const from = Buffer.concat([source, Buffer.from("/"), name]);
    const found = await lstat(from);
    if (found.isDirectory()) {
      await mkdir(target.at(name), 0o700);
      await OpenFolder.use(target.at(name), async (folder) => {
        await copyEntries(from, folder);
        await setAccess(folder.handle, found, found.mode);
      });
    } else if (found.isSymbolicLink()) {
      await symlink(await readlink(from, "buffer"), target.at(name));
      if (canSetOwners()) await lchown(target.at(name), found.uid, found.gid);
    } else if (found.isFile()) {
      const { uid, gid, mode, atime, mtime } = found;
      await writeNewFile(target.at(name), createReadStream(from), { uid, gid, mode, times: [atime, mtime] });
    }
  }
}

interface NewFile {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
  readonly times?: readonly [accessed: Date, modified: Date];
  readonly isSynced?: true;
}

/** It follows no link, since the name must not exist. */
export async function writeNewFile(path: Buffer, content: string | AsyncIterable<Buffer>, file: NewFile): Promise<void> {
  const handle = await open(path, "wx", 0o600);
  try {
    await writeFile(handle, content);
    await setAccess(handle, file, file.mode);
    if (file.times !== undefined) await handle.utimes(...file.times);
    if (file.isSynced === true) await handle.sync();
  } finally {
    await handle.close();
  }
}
