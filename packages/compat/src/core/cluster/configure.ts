import * as current from "@aether/core/internal/cluster/cluster/configure";
import { withOwnWorld } from "../parameters.ts";

export { configurationInForce } from "@aether/core/internal/cluster/cluster/configure";
export const decideConfigure = withOwnWorld(current.decideConfigure);
