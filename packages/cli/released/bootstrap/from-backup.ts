import * as current from "../../src/bootstrap/from-backup.ts";
import { withMaker } from "../adapters.ts";

export * from "../../src/bootstrap/from-backup.ts";
export const restoreBackup = withMaker(current.restoreBackup);
export const verifyBackup = withMaker(current.verifyBackup);
