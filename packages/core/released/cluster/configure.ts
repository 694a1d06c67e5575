import * as current from "../../src/cluster-rules/configure.ts";
import { withOwnWorld } from "../parameters.ts";

export { configurationInForce } from "../../src/cluster-rules/configure.ts";
export const decideConfigure = withOwnWorld(current.decideConfigure);
