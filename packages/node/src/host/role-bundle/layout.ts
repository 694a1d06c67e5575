/** The names of an archive's entries, and of the files in a depot's folder (docs/reference/role-bundle-format.md). */
import { join } from "node:path";
import type { BlobRef, RoleIndex } from "@aether/core/internal/bundles/format/role-index";

export const indexEntry = "index.json";
export const launcherEntry = "launcher.tar.gz";
export const signatureEntry = (at: number): string => `signatures/${at + 1}.sig`;
export const blobEntry = ({ digest }: Pick<BlobRef, "digest">): string => `blobs/sha256/${digest.slice("sha256:".length)}`;

export const entryInArchive = (index: RoleIndex, blob: BlobRef): string =>
  blob.digest === index.launcher.digest ? launcherEntry : blobEntry(blob);

export const folderInDepot = (depot: string, { role, sequence }: Pick<RoleIndex, "role" | "sequence">): string =>
  join(depot, "bundles", role, `${sequence}`);
