/**
 * The index of a role bundle: `index.json`, the archive's first entry (docs/reference/role-bundle-format.md). It names every other byte by
 * its digest, so its signature covers the whole bundle. A bundle's id is the digest of the index's exact bytes.
 */

export const roleIndexFormat = 1;

export interface RoleIndex {
  readonly format: typeof roleIndexFormat;
  readonly role: string;
  /** For people. Only `sequence` orders the versions of a role. */
  readonly version: string;
  /** A host refuses a lower one than it has, and an equal one with another id. */
  readonly sequence: number;
  readonly requires: Requirements;
  /** In the order of `componentKinds`, each kind at most once. */
  readonly components: readonly Component[];
  /** Aether's release archive, which holds Node.js and `aetherd`. */
  readonly launcher: BundleFile;
  /** CycloneDX, as JSON. */
  readonly sbom: BundleFile;
  /** The digests of the spec and the lock, and of the bundle that `bundle patch` made this one from. */
  readonly provenance: { readonly spec: string; readonly lock: string; readonly patchOf?: string };
}

export interface Requirements {
  /** The oldest version of Aether whose launcher can install it. */
  readonly launcher: string;
  /** ID and VERSION_CODENAME of os-release. */
  readonly os: { readonly id: "debian" | "ubuntu"; readonly codename: string };
  /** As dpkg names it. */
  readonly architecture: "amd64" | "arm64";
  /** Free space that a first installation needs. */
  readonly diskBytes: number;
}

/** In the order of installation: each may need those before it. */
export const componentKinds = [
  "debs",
  "service_account",
  "ssh",
  "sudoers",
  "udev",
  "os_tuning",
  "wheelhouse",
  "docker",
  "helm",
  "rke2",
  "images",
  "charts",
  "files",
  "aether_ops",
  "aether",
  "depot",
] as const;
export type ComponentKind = (typeof componentKinds)[number];

export interface Component<Settings = unknown> {
  readonly kind: ComponentKind;
  /** Its type and its parser are in ../components/KIND.ts. It holds no secret: everybody who has the stick can read it. */
  readonly settings: Settings;
  /** Sorted by name. */
  readonly files: readonly BundleFile[];
}

export interface BundleFile {
  /** Unique in its component. Relative, with "/" and without "." or "..". */
  readonly name: string;
  /** "sha256:HEX" and the size of the content. */
  readonly digest: string;
  readonly bytes: number;
  /** Present if the blob is the content compressed with zstd. Otherwise the blob is the content. */
  readonly zstd?: BlobRef;
}

/** Stored bytes: the entry `blobs/sha256/HEX` of an archive or a depot's folder, and an artifact in a cluster. */
export interface BlobRef {
  readonly digest: string;
  readonly bytes: number;
}

export const blobOf = ({ digest, bytes, zstd }: BundleFile): BlobRef => zstd ?? { digest, bytes };

/** Each blob once, in the archive's order. */
export function listBlobs({ launcher, sbom, components }: RoleIndex): readonly BlobRef[] {
  const blobs = [launcher, sbom, ...components.flatMap(({ files }) => files)].map(blobOf);
  return [...new Map(blobs.map((blob) => [blob.digest, blob])).values()];
}
