import * as current from "../../src/backup/controller.ts";
import { classWithOwnWorld } from "@aether/core/released/parameters";

export { type CommitWriter, type BackupControllerOptions as KeeperOptions, settlingMs } from "../../src/backup/controller.ts";
export const BackupKeeper = classWithOwnWorld(current.BackupController);
export type BackupKeeper = current.BackupController;
