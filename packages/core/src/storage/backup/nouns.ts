/** The nouns `volume-job`, `volume-backup` and `vm-snapshot` (docs/internals/storage.md). */
import { defineNoun } from "../../kernel/noun.ts";
import { volumeJobEvents } from "../job/events.ts";
import { evolveVolumeJob, volumeJobs } from "../job/state.ts";
import { volumeJobView } from "../job/view.ts";
import { vmSnapshotEvents } from "../vm-snapshot/events.ts";
import { evolveVmSnapshot, vmSnapshots } from "../vm-snapshot/state.ts";
import { volumeBackupBlocked } from "./blocked.ts";
import { volumeBackupFailing } from "./conditions.ts";
import { volumeJobRules } from "./decide.ts";
import { volumeBackupEvents } from "./events.ts";
import { volumeBackupOverdue } from "./overdue.ts";
import { volumeBackupRoutes } from "./routes.ts";
import { snapshotSetRules } from "./sets/snapshots.ts";
import { catalogs, evolveCatalog } from "./state.ts";
import { backupSetRules } from "./sets/decide.ts";
import { vmBackupRules } from "./sets/machine/decide.ts";
import { vmBackupRoutes } from "./sets/machine/routes.ts";
import { vmSnapshotRoutes } from "./sets/machine/snapshot-routes.ts";
import { vmSnapshotRules } from "./sets/machine/snapshots.ts";
import { backupSetRoutes } from "./sets/routes.ts";
import { volumeUnavailable } from "./unavailable.ts";

export const volumeJob = defineNoun({
  ...volumeJobs,
  events: volumeJobEvents,
  commands: [...volumeJobRules, ...backupSetRules, ...snapshotSetRules, ...vmBackupRules],
  evolve: evolveVolumeJob,
  view: volumeJobView,
  routes: [vmBackupRoutes],
});

export const volumeCatalog = defineNoun({
  ...catalogs,
  events: volumeBackupEvents,
  commands: [],
  evolve: evolveCatalog,
  routes: [volumeBackupRoutes, backupSetRoutes],
  conditions: [volumeUnavailable, volumeBackupFailing, volumeBackupBlocked, volumeBackupOverdue],
});

export const vmSnapshot = defineNoun({
  ...vmSnapshots,
  events: vmSnapshotEvents,
  commands: vmSnapshotRules,
  evolve: evolveVmSnapshot,
  routes: [vmSnapshotRoutes],
});
