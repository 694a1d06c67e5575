/** What the copy of a log keeps on the node: a folder through which its pieces pass, and a run folder with the repository's secrets. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { namesIn } from "@aether/system/internal/read-or-empty";
import { runPath } from "../../workloads/runtime/launcher.ts";

const logsFolder = "database-logs";

export const logPlaceOf = (dataDir: string, volume: string): { readonly folder: string } => ({
  folder: join(dataDir, logsFolder, volume),
});

export const listVolumesWithLogFolder = (dataDir: string): readonly string[] => namesIn(join(dataDir, logsFolder), /./);

/** The folder on the disk goes last, because the next agent finds the secrets by it. */
export async function removeLogFolders(dataDir: string, volume: string): Promise<void> {
  const place = logPlaceOf(dataDir, volume);
  for (const folder of [runPath(place), place.folder]) await rm(folder, { recursive: true, force: true });
}
