import * as current from "../../src/provision/identity.ts";
import { withMaker } from "../adapters.ts";

export { type Identity, chooseAddresses, contextFor, refuseImported } from "../../src/provision/identity.ts";
export const chooseNodes = withMaker(current.chooseNodes);
export const createIdentity = withMaker(current.createIdentity);
