/** A virtual machine as the subject of backups and snapshots: the set of its disks, with its definition. */
import type { SubjectKind } from "../subject.ts";
import { bindVerbs } from "../verbs.ts";
import { backUp, drill, listBackups } from "./backups.ts";
import { restoreFiles, showFiles } from "./files.ts";
import { openMachine, type Machine } from "./machine.ts";
import { restoreAsNew } from "./restore-as-new.ts";
import { planRestore, planRevert, planUndo } from "./restore.ts";
import { listSnapshots, planRemoval, takeSnapshot } from "./snapshots.ts";

export const machineKind: SubjectKind<Machine> = {
  open: openMachine,
  backUp,
  listBackups,
  showBackup: showFiles,
  verify: drill,
  takeSnapshot,
  listSnapshots,
  planRemoval,
  planRestore,
  planRevert,
  planUndo,
  otherRestores: { path: restoreFiles, to: restoreFiles, as: restoreAsNew, repository: restoreAsNew },
};
export const runVerb = bindVerbs(machineKind);
