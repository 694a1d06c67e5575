import type { Domain } from "../kernel/domain.ts";
import { volumeCatalog, volumeJob } from "./backup/nouns.ts";
import { volumeJobGrant } from "./job/grant.ts";
import { keptBackupsNoun } from "./kept-backups/kept-backups.ts";
import { backupRepository } from "./backup/repositories/noun.ts";
import { vmBackupRules } from "./vm-backup/decide.ts";
import { vmBackupRoutes } from "./vm-backup/routes.ts";
import { vmSnapshot } from "./vm-snapshot/vm-snapshot.ts";
import { volume } from "./volume/volume.ts";

/** The backups of whole machines have no rows of their own: they are jobs, and lines of their disks' catalogs. */
const volumeJobWithMachines = { ...volumeJob, commands: [...volumeJob.commands, ...vmBackupRules], routes: [vmBackupRoutes] };

export const storageDomain: Domain = {
  nouns: [volume, volumeJobWithMachines, volumeCatalog, vmSnapshot, keptBackupsNoun, backupRepository],
  secretGrants: [volumeJobGrant],
};
