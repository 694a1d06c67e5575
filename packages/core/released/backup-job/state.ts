import * as current from "../../src/backup-job/state.ts";
import { withAnyEvent, withOwnWorld } from "../parameters.ts";

export * from "../../src/backup-job/state.ts";
export const backupsOf = withOwnWorld(current.backupsOf);
export const evolveBackup = withAnyEvent(current.evolveBackup);
