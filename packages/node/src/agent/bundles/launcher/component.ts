/**
 * What the launcher asks of each kind of component (docs/internals/bundles.md). A component reads the host, and of earlier runs
 * only what the host had before them, so one function serves the plan, the check for drift, the resumption after a power cut and the verification:
 * a component is installed when `plan` returns no step.
 */
import type { BundleFile, Component, RoleIndex } from "@aether/core/internal/bundles/format/role-index";

/** Changes nothing, also where earlier components are not installed yet. `previous`: the same kind in the installed bundle. */
export type Planner = (component: Component, host: LauncherHost, previous?: Component) => Promise<readonly Step[]>;

export interface Step {
  /** What differs, and what will be done: "net.core.rmem_max is 212992: set it to 25000000". It holds no secret. */
  readonly text: string;
  /**
   * Why it cannot be undone. Once it has begun, its component's earlier steps stay too. Absent: restoring the files that it wrote, and
   * then `undo`, takes it back. That is also done to a component that was cut after a write, before it is planned again.
   */
  readonly noWayBack?: string;
  /**
   * For a dry run: the guard that `apply` begins with. It writes only scratch files, and resolves with `before` as its programs would see
   * it after the step.
   */
  readonly tryOut?: (before: LauncherHost) => Promise<LauncherHost>;
  /** May be cut at any point. Rejects with a cause and a remedy. */
  apply(change: HostChange): Promise<void>;
}

export interface LauncherHost {
  /** "/", or in tests a folder that stands for it. Paths in this interface are the host's own, without it. */
  readonly root: string;
  /** Of the bundle that the component belongs to. */
  readonly index: RoleIndex;
  /** Values that are not in the bundle, by name: `--secret NAME=FILE`, or from the cluster. */
  readonly inputs: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
  /** Runs a program of the host. `code` is null if it is missing or was killed. */
  run(words: Words, options?: RunOptions): Promise<{ code: number | null; stdout: string; stderr: string }>;
  /** The verified content of a small file, in memory. */
  read(file: BundleFile): Promise<Buffer>;
  /** Null if there is no such file. */
  inspect(path: string): Promise<{ digest: string; mode: number; uid: number; gid: number } | null>;
}

export interface HostChange {
  /** The path of the verified content, in the launcher's store. Read it, or link to it. */
  stage(file: BundleFile): Promise<string>;
  /** Replaces a file durably, and makes its folders. The journal keeps what was there. */
  write(path: string, content: Uint8Array | string | BundleFile, options?: WriteOptions): Promise<void>;
  remove(path: string): Promise<void>;
  /** Puts back what the host had before a bundle named the path. */
  restore(path: string, original: OriginalFile): Promise<void>;
  /** Notes a command for the way back, before the act that it undoes. It runs after the component's files are restored. */
  undo(words: Words): Promise<void>;
  /** Tells the operator what takes long. */
  note(text: string): void;
}

/** A file or link of the host's own. `copy` is the name of its content in the launcher's folder of originals. */
export type OriginalFile = { readonly mode: number; readonly uid: number; readonly gid: number } & (
  | { readonly copy: string; readonly digest: string }
  | { readonly linkTo: string }
);

export type Words = readonly [program: string, ...args: string[]];

export interface RunOptions {
  readonly input?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly timeoutMs?: number;
}

export interface WriteOptions {
  readonly mode?: number;
  /** USER or USER:GROUP. */
  readonly owner?: string;
}
