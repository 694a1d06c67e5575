import * as current from "@aether/node/internal/cluster/backup/audit-check";
import { withOwnWorld } from "../../core/parameters.ts";

export * from "@aether/node/internal/cluster/backup/audit-check";
export const checkAudit = withOwnWorld(current.checkAudit);
