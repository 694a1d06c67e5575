import * as current from "../../src/cloud/cloud-provisioner.ts";
import { givingMaker } from "../adapters.ts";

export const makeCloudMaker = givingMaker(current.makeCloudProvisioner);
