import type { Dirent } from "node:fs";
import { opendir } from "node:fs/promises";

/** All entries below `folder`. A link is listed and not entered: Node's recursive `readdir` would list whatever it leads to. */
export const listTree = async (folder: string): Promise<readonly Dirent[]> =>
  Array.fromAsync(await opendir(folder, { recursive: true }));
