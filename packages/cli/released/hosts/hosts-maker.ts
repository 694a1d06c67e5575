import * as current from "../../src/hosts/hosts-provisioner.ts";
import { givingMaker, withMaker } from "../adapters.ts";

export { preflightHosts } from "../../src/hosts/hosts-provisioner.ts";
export const makeHostsMaker = givingMaker(current.makeHostsProvisioner);
export const rollBack = withMaker(current.rollBack);
