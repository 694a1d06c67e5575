/** Artifacts at the backups' remote: plain files in a folder, and chunks at a git server or in a bucket. */
import { fileURLToPath } from "node:url";
import { hexOf } from "@aether/core/internal/workloads/artifact/names";
import { pushChunks, readChunks } from "@aether/store/internal/git/chunks";
import type { Remote } from "@aether/store/internal/git/remote";
import { openLocal } from "@aether/store/internal/git/remote-local";
import { ArtifactFolder, partsOfFile, type ArtifactSource } from "../../agent/workloads/artifacts/folder.ts";

export interface SizedArtifact {
  readonly digest: string;
  readonly bytes: number;
}

const refOf = (digest: string): string => `refs/aether/artifacts/${hexOf(digest)}`;

function folderOf({ url }: Remote): string | null {
  if (url.startsWith("file:")) return fileURLToPath(url);
  return url.startsWith("/") ? url : null;
}

/** Sends what is not there yet. */
export async function copyToRemote(
  remote: Remote,
  { digest, bytes }: SizedArtifact,
  here: ArtifactFolder,
  signal: AbortSignal,
): Promise<void> {
  const dir = folderOf(remote);
  let checked: Promise<string> | undefined;
  async function* read(offset: number): AsyncIterable<Uint8Array> {
    // A git server would keep a damaged chunk for good.
    checked ??= here.exclusive(digest, () => here.verify(digest, signal, 0));
    if ((await checked) !== "sound") throw new Error("the leader's copy was damaged");
    yield* partsOfFile(here.fileOf(digest), offset);
  }
  if (dir === null) return pushChunks(remote, { ref: refOf(digest), bytes, signal }, read);
  // The repository must exist first. Otherwise its disk may not be mounted.
  await openLocal(dir);
  const there = new ArtifactFolder(dir);
  if ((await there.verify(digest, signal)) === "sound") return;
  await there.download(digest, [{ name: dir, open: async (offset) => ({ bytes, body: read(offset) }) }], signal);
}

/** `scratch`: a folder with room for one chunk. A folder may also be a mirror of a git server. */
export const remoteSource = (
  remote: Remote,
  { digest, bytes }: SizedArtifact,
  scratch: string,
  signal: AbortSignal,
): ArtifactSource => ({
  name: "the backups' remote",
  open: async (offset) => {
    const dir = folderOf(remote);
    const there = dir === null ? null : new ArtifactFolder(dir);
    if (there !== null && (await there.sizeOf(digest)) !== undefined)
      return { bytes, body: partsOfFile(there.fileOf(digest), offset) };
    return { bytes, body: readChunks(remote, { ref: refOf(digest), bytes, signal }, offset, `${scratch}/${hexOf(digest)}.git`) };
  },
});
