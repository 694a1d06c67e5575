import * as current from "@aether/core/internal/node/quorum";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/node/quorum";
export const quorumWithout = withOwnWorld(current.quorumWithout);
