import type { Api } from "../../base/context/api.ts";
import { orNull } from "../../base/placement/read.ts";
import { readCatalog } from "./backup-api.ts";

/** For the end of a restore of `volumes`. `command` backs them up. The restore has succeeded, so a failed read only costs the advice. */
export async function adviseBackup(api: Api, volumes: readonly string[], command: string): Promise<string> {
  for (const volume of volumes) {
    const catalog = await orNull(readCatalog(api, volume));
    if (catalog?.restoredAt !== undefined)
      return `note: the newest backup has the replaced data, and a recovery would bring that back; back up again: ${command}\n`;
  }
  return "";
}
