/** What the removal of several services needs besides that of each. */
import { findRecoverable } from "@aether/core/internal/storage/backup/newest";
import type { VolumeAtStake } from "@aether/core/internal/cluster/consent/shapes";
import type { Api } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { orNull } from "../../base/placement/read.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readCatalog } from "../../storage/backup/api.ts";

/** A removal deletes no volume, so a failed read does not stop it. */
export async function readSharedStakesOrWarn(
  api: Api,
  application: string,
  shell: Pick<Shell, "err">,
): Promise<readonly VolumeAtStake[]> {
  const stakes = await orNull(readSharedStakes(api, application));
  if (stakes !== null) return stakes;
  shell.err(
    `warning: the shared volumes of ${application} could not be read; any that it has stay, unused. See: aether volume list\n`,
  );
  return [];
}

/** The cluster previews one removal at a time, and none of those leaves a volume unused that several services share. */
export async function readSharedStakes(api: Api, application: string): Promise<readonly VolumeAtStake[]> {
  const { items } = await allItems(api, volumesRoute, {});
  const shared = items.filter(
    ({ fullName, users, deleting }) => fullName?.startsWith(`${application}/`) && users !== undefined && !deleting,
  );
  return Promise.all(
    shared.map(async ({ id, fullName = id, node, sizeBytes, usedBytes = null }): Promise<VolumeAtStake> => {
      const lastBackupAt = findRecoverable((await readCatalog(api, id)).backups)?.at ?? null;
      return {
        volume: id,
        fullName,
        effect: "unused",
        needsConsent: false,
        node,
        sizeBytes,
        usedBytes,
        lastBackupAt,
        owner: null,
      };
    }),
  );
}
