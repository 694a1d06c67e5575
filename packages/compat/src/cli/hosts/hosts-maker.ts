import * as current from "@aether/cli/internal/cluster/hosts/hosts-provisioner";
import { givingMaker, withMaker } from "../adapters.ts";

export { preflightHosts } from "@aether/cli/internal/cluster/hosts/hosts-provisioner";
export const makeHostsMaker = givingMaker(current.makeHostsProvisioner);
export const rollBack = withMaker(current.rollBack);
