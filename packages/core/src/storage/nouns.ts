import type { Domain } from "../kernel/domain.ts";
import { vmSnapshot, volumeCatalog, volumeJob } from "./backup/nouns.ts";
import { cloudDisk } from "./cloud-disk/cloud-disk.ts";
import { database } from "./database/database.ts";
import { databaseLogGrant, volumeJobGrant } from "./job/grant.ts";
import { keptBackupsNoun } from "./kept-backups/kept-backups.ts";
import { backupRepository } from "./backup/repositories/noun.ts";
import { passwordChange } from "./password-change/password-change.ts";
import { volume } from "./volume/volume.ts";
import { standby, standbyGrant } from "./standby/standby.ts";

export const storageDomain: Domain = {
  nouns: [
    volume,
    volumeJob,
    volumeCatalog,
    vmSnapshot,
    keptBackupsNoun,
    backupRepository,
    database,
    standby,
    passwordChange,
    cloudDisk,
  ],
  secretGrants: [volumeJobGrant, databaseLogGrant, standbyGrant],
};
