import type { IncludedText } from "@aether/core/internal/workloads/file/included-text";

/** What the import needs of the computer that has the Compose file. All paths are absolute. */
export interface Computer {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly home: string;
  /** Set if the files are those of a commit. */
  readonly commit?: {
    /** Why a path may not be named, whether or not it exists. */
    readonly explainUnreachable: (path: string) => string | undefined;
  };
  inspect(path: string): Found | undefined;
  /** The files below a folder, without those of dependencies and of git. */
  listFiles(folder: string): readonly string[];
  readText(path: string): IncludedText;
  /** The files at or below a path, without those of git. `head` has a file's first bytes, one character for each. */
  survey(
    path: string,
    limits: { readonly bytes: number; readonly files: number },
  ): readonly { readonly file: string; readonly head: string }[] | "large" | "unreadable";
}

export interface Found {
  readonly isFolder: boolean;
  /** A folder that has only a `.gitkeep` or the like counts as empty. */
  readonly isEmpty: boolean;
  readonly isExecutable: boolean;
  readonly mode: number;
}
