import * as current from "@aether/cli/internal/cluster/bootstrap/provisioner-for";
import { givingMaker } from "../adapters.ts";

export type { Maker } from "../adapters.ts";
export const makerFor = givingMaker(current.provisionerFor);
