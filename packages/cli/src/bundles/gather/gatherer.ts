/** What the builder asks of each kind of component, and what it offers to it (docs/internals/bundles.md). */
import type { BundleFile, Requirements } from "@aether/core/internal/bundles/format/role-index";
import type { RoleSpec } from "@aether/core/internal/bundles/spec/sections";
import type { Shell } from "../../base/terminal/shell.ts";

/**
 * Adds the component's files and resolves with its settings, or with undefined if the spec does not ask for it. Both must depend on the
 * spec and the pins alone: no time, no path of this computer. Rejects with a `Failure`.
 */
export type Gatherer = (spec: RoleSpec, context: GatherContext) => Promise<object | undefined>;

export interface GatherContext {
  readonly target: Pick<Requirements, "os" | "architecture">;
  readonly env: Shell["env"];
  /** An empty folder of this gatherer's own. It stays until the archive is written. */
  readonly scratch: string;
  /** A folder that outlives the build, and that other builds may use at the same time. */
  readonly cache: string;
  /** Aether's release archive. A component may list it with `addFile`: equal content is stored once. */
  readonly launcher: { readonly path: string };
  /** The absolute path of a file or folder that the spec names. Fails if it is missing. */
  locate(path: string): string;
  /** Resolves with the file's path in the cache. It resumes, follows redirects, shows progress, and pins an unknown digest in the lock. */
  download(request: Download): Promise<string>;
  /** The lock's value for `name`, such as "git URL REF", or else that of `resolve`. The name holds all that the value depends on. */
  pin(name: string, resolve: () => Promise<string>): Promise<string>;
  pinList(name: string, resolve: () => Promise<readonly string[]>): Promise<readonly string[]>;
  /** Adds a file to this component. Its digest goes into the lock. */
  addFile(name: string, content: Content): Promise<BundleFile>;
  /** Adds a file to the component `files`. */
  placeFile(file: PlacedFile): void;
  /** Adds packages to the component `debs`. */
  needDebs(names: readonly string[]): void;
  /** Builds the role of another spec with the same flags and keys, and resolves with its archive's path. */
  buildRole(specPath: string): Promise<string>;
  addToSbom(entry: SbomEntry): void;
  /** Progress, in place. */
  readonly report: (text: string) => void;
  /** A line that stays. */
  warn(text: string): void;
}

export type DownloadContext = Pick<GatherContext, "target" | "cache" | "locate" | "download" | "pinList">;

/** The bytes, or a file of this computer that does not change until the build ends. */
export type Content = Uint8Array | string | { readonly path: string };

export interface Download {
  readonly url: string;
  /** "sha256:HEX", where the publisher states it. */
  readonly digest?: string | undefined;
  /** They are not sent on to another origin. A function is called before each attempt, and not at all for a file in the cache. */
  readonly headers?: RequestHeaders | (() => Promise<RequestHeaders>) | undefined;
}

export type RequestHeaders = Readonly<Record<string, string>>;

export interface PlacedFile {
  /** On the host. */
  readonly path: string;
  readonly content: Content;
  /** Default: 0o644. */
  readonly mode?: number;
  /** USER or USER:GROUP. Default: root. */
  readonly owner?: string;
}

/** A component of CycloneDX. */
export interface SbomEntry {
  readonly type: "application" | "library" | "container" | "file";
  readonly name: string;
  readonly version?: string;
  /** https://github.com/package-url/purl-spec */
  readonly purl?: string;
  /** "sha256:HEX". */
  readonly digest?: string;
}
