import * as current from "@aether/core/internal/cluster/backup-job/state";
import { withAnyEvent, withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/backup-job/state";
export const backupsOf = withOwnWorld(current.backupsOf);
export const evolveBackup = withAnyEvent(current.evolveBackup);
