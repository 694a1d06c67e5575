import * as current from "@aether/cli/internal/cluster/bootstrap/from-backup";
import { withMaker } from "../adapters.ts";

export * from "@aether/cli/internal/cluster/bootstrap/from-backup";
export const restoreBackup = withMaker(current.restoreBackup);
export const verifyBackup = withMaker(current.verifyBackup);
