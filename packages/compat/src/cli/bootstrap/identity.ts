import * as current from "@aether/cli/internal/cluster/provision/identity";
import { withMaker } from "../adapters.ts";

export { type Identity, chooseAddresses, contextFor, refuseImported } from "@aether/cli/internal/cluster/provision/identity";
export const chooseNodes = withMaker(current.chooseNodes);
export const createIdentity = withMaker(current.createIdentity);
