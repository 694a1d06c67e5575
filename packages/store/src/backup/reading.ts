/** Parts of a commit that both the writer and the reader of backups look at. */
import { manifestPath, parseManifest, type Manifest } from "@aether/core/internal/cluster/backup-format/manifest";
import { BackupFault, observedFolder } from "@aether/core/internal/cluster/backup-format/thing-files";
import { hashObject, type Oid, type TreeEntry } from "../git/object.ts";
import { parseTree, encodeTree } from "../git/tree-bytes.ts";
import type { Repository } from "../git/repository.ts";

/** The manifest of the commit with this tree. Rejects with {@link BackupFault} if it is missing or invalid, or with ObjectDamaged. */
export async function readManifest(repository: Repository, tree: Oid): Promise<Manifest> {
  const entry = parseTree(await repository.read(tree)).find(({ name }) => name === manifestPath);
  if (entry?.kind !== "blob") throw new BackupFault(`the commit has no ${manifestPath}: it is no backup`);
  return parseManifest(await readBlobText(repository, entry.oid));
}

export async function readBlobText(repository: Repository, oid: Oid): Promise<string> {
  const { bytes } = await repository.read(oid);
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString();
}

/** The hash of the whole desired state: the id of a git tree with only the nouns' folders. `root` is the entries of the commit's tree. */
export const hashDesiredState = (root: readonly TreeEntry[]): Oid =>
  hashObject(encodeTree(root.filter(({ name, kind }) => kind === "tree" && name !== observedFolder)));
