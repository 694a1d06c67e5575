export {
  BackupController as BackupKeeper,
  type CommitWriter,
  type BackupControllerOptions as KeeperOptions,
  settlingMs,
} from "../../src/backup/controller.ts";
