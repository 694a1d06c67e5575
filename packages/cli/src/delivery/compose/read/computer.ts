import type { IncludedText } from "@aether/core/internal/workloads/file/included-text";

/** What the import needs of the computer that has the Compose file. All paths are absolute. */
export interface Computer {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly home: string;
  inspect(path: string): Found | undefined;
  /** The files below a folder, without those of dependencies and of git. */
  listFiles(folder: string): readonly string[];
  readText(path: string): IncludedText;
}

export interface Found {
  readonly isFolder: boolean;
  /** A folder that has only a `.gitkeep` or the like counts as empty. */
  readonly isEmpty: boolean;
  readonly isExecutable: boolean;
}
