import * as current from "@aether/node/internal/cluster/backup/controller";
import { classWithOwnWorld } from "../../core/parameters.ts";

export {
  type CommitWriter,
  type BackupControllerOptions as KeeperOptions,
  settlingMs,
} from "@aether/node/internal/cluster/backup/controller";
export const BackupKeeper = classWithOwnWorld(current.BackupController);
export type BackupKeeper = current.BackupController;
