import * as current from "@aether/cli/internal/cluster/provision/provision";
import { withMaker } from "../adapters.ts";

export { awaitDaemons, failIfEnded, preflight, refuseOtherPlan } from "@aether/cli/internal/cluster/provision/provision";
export const lookForCluster = withMaker(current.findExistingCluster);
export const provisionInstances = withMaker(current.provisionInstances);
export const startNodes = withMaker(current.startNodes);
