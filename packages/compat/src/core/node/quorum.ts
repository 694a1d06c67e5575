import * as current from "@aether/core/internal/cluster/member/quorum";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/member/quorum";
export const quorumWithout = withOwnWorld(current.quorumWithout);
