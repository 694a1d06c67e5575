import * as current from "@aether/cli/internal/cluster/cloud/cloud-provisioner";
import { givingMaker } from "../adapters.ts";

export const makeCloudMaker = givingMaker(current.makeCloudProvisioner);
