import * as current from "../../src/backup/audit-check.ts";
import { withOwnWorld } from "@aether/core/released/parameters";

export * from "../../src/backup/audit-check.ts";
export const checkAudit = withOwnWorld(current.checkAudit);
