import * as current from "@aether/core/internal/cluster-rules/configure";
import { withOwnWorld } from "../parameters.ts";

export { configurationInForce } from "@aether/core/internal/cluster-rules/configure";
export const decideConfigure = withOwnWorld(current.decideConfigure);
