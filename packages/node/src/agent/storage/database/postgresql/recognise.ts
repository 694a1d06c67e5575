import type { Database } from "@aether/core/internal/storage/database/kinds";
import { readText, withFile } from "../folder-files.ts";

export async function recognise(folder: string): Promise<Omit<Database, "path"> | null> {
  const version = /^(\d{1,3}(?:\.\d)?)\n?$/.exec((await readText(folder, "PG_VERSION")) ?? "")?.[1];
  if (version === undefined) return null;
  // The folder of each single database has a PG_VERSION too.
  const hasControlFile = await withFile(folder, "global/pg_control", async () => true);
  return hasControlFile === true ? { engine: "postgresql", version } : null;
}
