import * as current from "../../src/bootstrap/provisioner-for.ts";
import { givingMaker } from "../adapters.ts";

export type { Maker } from "../adapters.ts";
export const makerFor = givingMaker(current.provisionerFor);
