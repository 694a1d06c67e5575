import { clientOf, type Api } from "../../base/context/api.ts";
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

/** A rebuild prefers the last backup of a whole application to a newer one of one of its volumes. */
export async function chooseBackupCommand(api: Api, id: string, fullName: string | undefined): Promise<string> {
  const ofVolume = `aether volume backup create ${id}`;
  const [application] = fullName?.split("/") ?? [];
  if (application === undefined) return ofVolume;
  const sets = await orNull(clientOf(api).applicationBackups.list(application, {}));
  const isInWholeBackup = sets?.backups.some(({ volumes }) => volumes.some(({ volume }) => volume === id)) === true;
  return isInWholeBackup ? `aether app backup create ${application}` : ofVolume;
}
