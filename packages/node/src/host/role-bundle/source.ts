/** A role bundle, wherever it lies: in an archive, in a depot's folder, or at the members. */
import type { BlobRef, RoleIndex } from "@aether/core/internal/bundles/format/role-index";

export interface BundleSource {
  /** The digest of `indexBytes`. */
  readonly id: string;
  readonly indexBytes: Uint8Array;
  /** Parsed, and not yet trusted. */
  readonly index: RoleIndex;
  /** SSH signatures of `indexBytes` in the namespace aether-bundle, as `ssh-keygen -Y sign` writes them. */
  readonly signatures: readonly string[];
  /** The stored bytes from `offset` on, unverified. */
  readBlob(blob: BlobRef, offset?: number, signal?: AbortSignal): AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}
