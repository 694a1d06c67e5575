import * as current from "@aether/core/internal/cluster/member/state";
import { withAnyEvent } from "../parameters.ts";

export * from "@aether/core/internal/cluster/member/state";
export const evolveNode = withAnyEvent(current.evolveNode);
