/**
 * The program that members give to new machines: the folder of an installed release, as a tar archive. The archive is never stored, and not
 * compressed. So it costs a member no disk and little time, and every member with the same files sends the same bytes.
 */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { bundleMark, paths } from "../../cluster/enrollment/start-script.ts";
import { tarStream, type ArchiveFile } from "../../cluster/upgrade/tar-stream.ts";
import type { ReleaseFolder } from "../../cluster/upgrade/folder.ts";
import { ownProgram } from "../../cluster/upgrade/program.ts";

const nodeProgram = "bin/node";

/** The folders of this member's releases, the running one first. */
export async function programFolders(releases: ReleaseFolder): Promise<readonly string[]> {
  const staged = (await releases.list()).map(({ id }) => releases.folderOf(id));
  return [...new Set([ownProgram().files?.root ?? paths.home, ...staged, paths.home])];
}

/** The digest of the running release. Null if this member has nothing that a machine could run. */
export async function digestOwnProgram(): Promise<string | null> {
  const { files } = ownProgram();
  return files === null ? null : digestProgram(files.root);
}

export async function* packProgram(folder: string): AsyncGenerator<Uint8Array> {
  const files: ArchiveFile[] = [];
  for (const name of (await readdir(folder, { recursive: true })).toSorted()) {
    const from = join(folder, name);
    // The mark says how this machine got its program, which differs between members.
    if (name !== bundleMark && (await stat(from)).isFile())
      files.push({ name: `aether/${name}`, from, executable: name === nodeProgram });
  }
  yield* tarStream(files);
}

/** A release's folder is only replaced as a whole, so its digest holds as long as the folder's time of change. */
const digests = new Map<string, { readonly changedAtMs: number; readonly sha256: Promise<string> }>();

/** The SHA-256 of {@link packProgram}. Null for a folder without a Node of its own, such as that of npm's package. */
export async function digestProgram(folder: string): Promise<string | null> {
  if (!existsSync(join(folder, nodeProgram))) return null;
  const changedAtMs = (await stat(folder)).ctimeMs;
  const known = digests.get(folder);
  if (known?.changedAtMs === changedAtMs) return known.sha256;
  const sha256 = hashArchive(folder);
  digests.set(folder, { changedAtMs, sha256 });
  sha256.catch(() => digests.delete(folder));
  return sha256;
}

async function hashArchive(folder: string): Promise<string> {
  const hash = createHash("sha256");
  for await (const part of packProgram(folder)) hash.update(part);
  return hash.digest("hex");
}
