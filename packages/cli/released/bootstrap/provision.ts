import * as current from "../../src/provision/provision.ts";
import { withMaker } from "../adapters.ts";

export { awaitDaemons, failIfEnded, preflight, refuseOtherPlan } from "../../src/provision/provision.ts";
export const lookForCluster = withMaker(current.lookForCluster);
export const provisionInstances = withMaker(current.provisionInstances);
export const startNodes = withMaker(current.startNodes);
