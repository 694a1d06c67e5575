/** Role bundles in memory. `writeArchive(path, bundle)` and `writeToFolder(depot, bundle)` put one on a disk. */
import { zstdCompressSync } from "node:zlib";
import { bundleNamespace, encodeRoleIndex } from "@aether/core/internal/bundles/format/parse-index";
import {
  componentKinds,
  type BundleFile,
  type ComponentKind,
  type Requirements,
  type RoleIndex,
} from "@aether/core/internal/bundles/format/role-index";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import type { TestKey } from "@aether/core/internal/identity/signature/testing/keys";
import type { BundleSource } from "../source.ts";

type Bytes = Uint8Array | string;

export interface TestBundleOptions {
  readonly role?: string;
  readonly version?: string;
  readonly sequence?: number;
  /** Default: Debian 12 on amd64. */
  readonly requires?: Partial<Requirements>;
  readonly components?: readonly { kind: ComponentKind; settings?: unknown; files?: Readonly<Record<string, Bytes>> }[];
  readonly launcher?: Bytes;
  /** From `makeKey`. */
  readonly signWith?: TestKey | readonly TestKey[];
}

/** `blobs` is by digest. A test may damage or delete one. */
export type TestBundle = BundleSource & { readonly blobs: Map<string, Uint8Array> };

/** Files that zstd halves are stored compressed. */
export function makeTestBundle(options: TestBundleOptions = {}): TestBundle {
  const { role = "gnb", sequence = 1, version = `1.${sequence}`, components = [], signWith = [] } = options;
  const blobs = new Map<string, Uint8Array>();
  const store = (bytes: Uint8Array) => {
    blobs.set(digestOf(bytes), bytes);
    return { digest: digestOf(bytes), bytes: bytes.length };
  };
  const addFile = (name: string, content: Bytes): BundleFile => {
    const bytes = Buffer.from(content);
    const packed = zstdCompressSync(content);
    if (packed.length * 2 > bytes.length) return { name, ...store(bytes) };
    return { name, digest: digestOf(bytes), bytes: bytes.length, zstd: store(packed) };
  };
  const os = { id: "debian", codename: "bookworm" } as const;
  const index: RoleIndex = {
    format: 1,
    role,
    version,
    sequence,
    requires: { launcher: "0.6.0", os, architecture: "amd64", diskBytes: 0, ...options.requires },
    components: components
      .toSorted((a, b) => componentKinds.indexOf(a.kind) - componentKinds.indexOf(b.kind))
      .map(({ kind, settings = {}, files = {} }) => ({
        kind,
        settings,
        files: Object.entries(files)
          .toSorted(([a], [b]) => (a < b ? -1 : 1))
          .map(([name, content]) => addFile(name, content)),
      })),
    launcher: { name: "launcher.tar.gz", ...store(Buffer.from(options.launcher ?? "a launcher")) },
    sbom: addFile("sbom.cdx.json", '{"bomFormat":"CycloneDX"}'),
    provenance: { spec: digestOf("spec"), lock: digestOf("lock") },
  };
  const indexBytes = encodeRoleIndex(index);
  return {
    id: digestOf(indexBytes),
    index,
    indexBytes,
    blobs,
    signatures: [signWith].flat().map((key) => key.sign(bundleNamespace, Buffer.from(indexBytes).toString())),
    async *readBlob({ digest }, offset = 0) {
      const bytes = await Promise.resolve(blobs.get(digest));
      if (bytes === undefined) throw new Error(`there is no blob ${digest}`);
      yield bytes.subarray(offset);
    },
    close: () => Promise.resolve(),
  };
}
