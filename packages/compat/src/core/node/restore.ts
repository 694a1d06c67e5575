import * as current from "@aether/core/internal/cluster/member/restore";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/member/restore";
export const checkNodes = withOwnWorld(current.checkNodes);
