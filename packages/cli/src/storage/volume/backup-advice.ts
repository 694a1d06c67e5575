import type { Api } from "../../base/context/api.ts";
import { orNull } from "../../base/placement/read.ts";
import { readCatalogs } from "./backup-api.ts";

/** For the end of a restore of `volumes`. `command` backs them up. The restore has succeeded, so a failed read only costs the advice. */
export async function adviseBackup(api: Api, volumes: readonly string[], command: string): Promise<string> {
  const prefix = volumes.length === 1 ? volumes[0] : undefined;
  const catalogs = await orNull(readCatalogs(api, prefix));
  if (volumes.every((volume) => catalogs?.get(volume)?.restoredAt === undefined)) return "";
  return `note: the newest backup has the replaced data, and a recovery would bring that back; back up again: ${command}\n`;
}
