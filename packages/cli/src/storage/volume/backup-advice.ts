import type { Api } from "../../base/context/api.ts";
import { orNull } from "../../base/placement/read.ts";
import { readCatalog } from "./backup-api.ts";

/** When a restore has put data into the volume that its newest backup lacks. This serves only warnings, so a failed read is no error. */
export async function readRestoredAt(api: Api, volume: string): Promise<number | undefined> {
  const catalog = await orNull(readCatalog(api, volume));
  return catalog?.restoredAt;
}

/** For the end of a restore of `volumes`. `command` backs them up. */
export async function adviseBackup(api: Api, volumes: readonly string[], command: string): Promise<string> {
  for (const volume of volumes) {
    if ((await readRestoredAt(api, volume)) === undefined) continue;
    return `note: the newest backup has the replaced data, and a recovery would bring that back; back up again: ${command}\n`;
  }
  return "";
}
